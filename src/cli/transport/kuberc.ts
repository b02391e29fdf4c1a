import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { parseAllDocuments } from "yaml";
import { fields, type JsonObject, omit } from "../../text/json.ts";

/** What one process of kubectl needs to ignore the defaults. Dispose of it when the process has ended. */
export interface KubercOverride extends Disposable {
  readonly environment: { readonly KUBERC: string };
  readonly flags: readonly string[];
}

/** The field with the defaults of flags, in versions v1beta1 and v1alpha1 of the file. */
const DEFAULTS = ["defaults", "overrides"];
/** Any other field may restrict kubectl, as the policy for login plugins does. */
const UNNEEDED = ["apiVersion", "kind", "aliases", ...DEFAULTS];
/**
 * kubectl uses the first document that it can decode. If there is none, it ignores `~/.kube/kuberc`, but refuses a file that
 * is named explicitly. So a copy of the former ends with these documents.
 */
const EMPTY_PREFERENCES = ["v1beta1", "v1alpha1"].map((version) => ({
  apiVersion: `kubectl.config.k8s.io/${version}`,
  kind: "Preference",
}));

const OPTIONS_TIMEOUT_MS = 30_000;

let hasKubercFlag: boolean | undefined;

/**
 * Hides the defaults for flags in the user's kuberc, which would change what kubectl does and prints. If the file also has a policy,
 * kubectl gets a temporary copy without the defaults.
 * @returns undefined if the user has no kuberc
 */
export function hideKubercDefaults(): KubercOverride | undefined {
  const { KUBERC } = process.env;
  const documents = KUBERC === "off" ? [] : readDocuments(KUBERC);
  if (documents.length === 0) return undefined;
  if (documents.flatMap(Object.keys).every((field) => UNNEEDED.includes(field)))
    return { environment: { KUBERC: "off" }, flags: [], [Symbol.dispose]: () => {} };
  const copies = [...documents.map((each) => omit(each, DEFAULTS)), ...(KUBERC ? [] : EMPTY_PREFERENCES)];
  const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-`);
  const path = `${folder.path}/kuberc`;
  writeFileSync(path, copies.map((each) => JSON.stringify(each)).join("\n---\n"));
  // kubectl 1.34 ignores a path in the variable, and older versions refuse the flag.
  hasKubercFlag ??= spawnSync("kubectl", ["options"], { timeout: OPTIONS_TIMEOUT_MS }).stdout?.includes(
    "--kuberc",
  );
  return {
    environment: { KUBERC: path },
    flags: hasKubercFlag ? [`--kuberc=${path}`] : [],
    [Symbol.dispose]: () => folder.remove(),
  };
}

/** @returns nothing for a missing or invalid file, which kubectl reports itself */
function readDocuments(path: string | undefined): readonly JsonObject[] {
  try {
    const source = readFileSync(path || `${homedir()}/.kube/kuberc`, "utf8");
    const documents = parseAllDocuments(source, { version: "1.1", uniqueKeys: false });
    return documents.some(({ errors }) => errors.length > 0)
      ? []
      : documents.map((each) => fields(each.toJS()));
  } catch {
    return [];
  }
}
