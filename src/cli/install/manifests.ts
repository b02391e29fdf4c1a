import { cpSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../model/errors.ts";
import {
  ADMISSION_POLICY_FILE,
  CRD_FILES,
  checkImage,
  DEPLOY_FOLDER,
  INSTALL_FILES,
  NETWORK_POLICIES_FILE,
  NODE_AGENT_FILE,
  readDeployFile,
  readManifests,
  WITNESSES_FILE,
} from "../../setup/deploy-files.ts";
import { usageError } from "../../setup/usage-error.ts";
import type { Values } from "../arguments.ts";
import { type Command, defineCommand } from "../common/command.ts";
import type { Health } from "../common/health.ts";
import type { Session } from "../common/session.ts";
import { noEffectLine } from "../common/text.ts";
import { parseChoice } from "../options.ts";
import { print } from "../output.ts";

const HELP = `Prints the manifests of an installation as one YAML stream, or writes all files and the manual to a new folder. The manifests are
the same for every cluster: the id comes from the ClusterProperty cluster.clusterset.k8s.io.

Usage: causeway manifests [--image IMAGE] [--witness-image IMAGE] [--only PART] [--admission-policy] [DIR]

  --image IMAGE          the image of the pods
  --witness-image IMAGE  the image of the witnesses
  --only PART            print only crds, or only daemon, which is the rest. Two parts are optional: witnesses, and
                         network-policies, with which Causeway's pods work under a default deny
  --admission-policy     also print the policy that limits the daemon's token; it needs Kubernetes 1.30`;
const PARTS = ["crds", "daemon", "network-policies", "witnesses"] as const;
const OPTIONS = {
  image: { type: "string" },
  "witness-image": { type: "string" },
  only: { type: "string", completion: PARTS },
  "admission-policy": { type: "boolean" },
} as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: OPTIONS,
  unused: [
    {
      names: ["admission-policy", "image", "namespace", "daemon-namespace"],
      when: "with --only crds",
      applies: ({ only }) => only === "crds",
    },
    {
      names: ["image"],
      when: "with --only network-policies",
      applies: ({ only }) => only === "network-policies",
    },
    { names: ["image"], when: "with --only witnesses", applies: ({ only }) => only === "witnesses" },
    {
      names: [
        "context",
        "contexts",
        "all-contexts",
        "kubeconfig",
        "status-port",
        "timeout",
        "request-timeout",
      ],
      when: "in manifests, which reads no cluster",
    },
  ],
  operand: { name: "folder", isOptional: true, completion: "files" },
  run,
});

async function run(
  { output, options: { namespace } }: Session,
  values: Values<typeof OPTIONS>,
  folder: string,
): Promise<Health> {
  const only = values.only === undefined ? undefined : parseChoice("--only", values.only, PARTS);
  if (folder !== "" && only !== undefined) throw usageError("Name either one folder or --only");
  if (folder !== "" && namespace !== undefined)
    throw usageError(
      "--namespace cannot be combined with a folder: set the namespace in its kustomization.yaml",
    );
  if (folder !== "" && values["admission-policy"])
    throw usageError(
      "--admission-policy cannot be combined with a folder: it has the policy in components/admission-policy",
    );
  if (folder !== "" && output.isJson) output.error(noEffectLine("output", "with a folder"));
  const files = filesOf(only, values["admission-policy"] ? [ADMISSION_POLICY_FILE] : []);
  const witnessImage = checkImage("--witness-image", values["witness-image"]);
  if (witnessImage !== undefined && folder === "" && only !== "witnesses")
    output.error(noEffectLine("witness-image", "without --only witnesses or a folder"));
  const imageOf = (file: string) => (file === WITNESSES_FILE ? witnessImage : values.image);
  const read = (file: string) => readDeployFile(file, imageOf(file), namespace);
  if (folder !== "")
    writeFolder(
      folder,
      new Map([...files, NODE_AGENT_FILE, WITNESSES_FILE].map((file) => [file, read(file)])),
    );
  else if (output.isJson)
    await output.objects(files.flatMap((file) => readManifests(file, imageOf(file), namespace)));
  else print(files.map(read).join("---\n").trimEnd());
  return "ok";
}

function filesOf(only: (typeof PARTS)[number] | undefined, optional: readonly string[]): readonly string[] {
  if (only === "crds") return CRD_FILES;
  if (only === "witnesses") return [WITNESSES_FILE, ...optional];
  if (only === "network-policies") return [NETWORK_POLICIES_FILE, ...optional];
  return [...INSTALL_FILES.filter((file) => only === undefined || !CRD_FILES.includes(file)), ...optional];
}

function writeFolder(folder: string, texts: ReadonlyMap<string, string>): void {
  try {
    if (existsSync(folder) && readdirSync(folder).length > 0) throw new Error("the folder is not empty");
    cpSync(DEPLOY_FOLDER, folder, { recursive: true });
    for (const [file, text] of texts) writeFileSync(join(folder, file), text);
  } catch (cause) {
    throw usageError(`Cannot write the manifests to ${JSON.stringify(folder)}: ${messageOf(cause)}`);
  }
}
