/** This test needs root, what local-release.ts names, and Debian's runc and golang-github-containers-common. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { HOST_ARCHITECTURE } from "../../../deploy/release/base-layer.ts";
import { PROJECT, runTool } from "../../../deploy/release/project.ts";
import { dig, exportService, openDemoClusters, ready } from "../../daemon/demo-clusters.ts";
import { eventually } from "../../support/eventually.ts";
import { readManifests } from "../../support/manifests.ts";
import { objectOf } from "../charts/helm.ts";
import { emptyFolder, expectStatusPage } from "./installed.ts";
import { buildRelease, openRegistry, pullImage } from "./local-release.ts";

interface PodSpec {
  readonly securityContext: { readonly fsGroup: number };
  readonly containers: readonly {
    readonly args: readonly string[];
    readonly resources: { readonly limits: { readonly memory: string } };
    readonly securityContext: unknown;
  }[];
}

/** The parts of `config.json` of the OCI runtime specification that the test changes. */
interface RuntimeConfig {
  root: { readonly: boolean };
  process: {
    terminal: boolean;
    args: string[];
    noNewPrivileges: boolean;
    capabilities: object;
    user: { additionalGids: number[] };
  };
  mounts: object[];
  linux: { namespaces: { type: string }[]; resources: object; seccomp: object };
}

interface SeccompRule {
  readonly includes: { readonly caps?: readonly string[]; readonly arches?: readonly string[] };
}

const deployment = objectOf(readManifests(`${PROJECT}deploy/daemon.yaml`), "Deployment/causeway");
const pod = (deployment.spec as unknown as { template: { spec: PodSpec } }).template.spec;
const container = pod.containers[0]!;
const limitBytes = Number(/^(\d+)Gi$/.exec(container.resources.limits.memory)?.[1]) * 2 ** 30;

const registry = await openRegistry();
await registry.publish(await buildRelease());

/** Returns the default profile of CRI-O and Podman, as it applies to a container without capabilities. */
function defaultSeccomp(): object {
  const { defaultAction, defaultErrnoRet, syscalls } = JSON.parse(
    readFileSync("/usr/share/containers/seccomp.json", "utf8"),
  ) as {
    defaultAction: string;
    defaultErrnoRet: number;
    syscalls: SeccompRule[];
  };
  const applies = ({ includes }: SeccompRule) =>
    includes.caps === undefined && (includes.arches?.includes(HOST_ARCHITECTURE) ?? true);
  return { defaultAction, defaultErrnoRet, syscalls: syscalls.filter(applies) };
}

/** Applies the restrictions of daemon.yaml as a kubelet does. The container shares this machine's loopback with the demo. */
function restrict(
  bundle: string,
  entrypoint: readonly string[],
  volumes: Readonly<Record<string, string>>,
): void {
  // A new restriction in daemon.yaml must be added below.
  assert.deepEqual(pod.securityContext, {
    runAsNonRoot: true,
    fsGroup: 65532,
    seccompProfile: { type: "RuntimeDefault" },
  });
  assert.deepEqual(container.securityContext, {
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ["ALL"] },
  });
  const config = JSON.parse(readFileSync(`${bundle}/config.json`, "utf8")) as RuntimeConfig;
  config.root.readonly = true;
  config.process.terminal = false;
  config.process.args = [...entrypoint, ...container.args];
  config.process.noNewPrivileges = true;
  config.process.capabilities = {};
  config.process.user.additionalGids = [pod.securityContext.fsGroup];
  for (const [destination, source] of Object.entries(volumes))
    config.mounts.push({ destination, source, type: "bind", options: ["bind", "ro"] });
  config.linux.namespaces = config.linux.namespaces.filter(({ type }) => type !== "network");
  config.linux.resources = { ...config.linux.resources, memory: { limit: limitBytes } };
  config.linux.seccomp = defaultSeccomp();
  writeFileSync(`${bundle}/config.json`, JSON.stringify(config));
}

test("runc runs the image with the restrictions of daemon.yaml: the daemon imports, answers, and ends on SIGTERM", async (t) => {
  const folder = emptyFolder();
  const { bundle, config } = await pullImage(HOST_ARCHITECTURE, `${folder}/image`);
  await using clusters = await openDemoClusters();
  const north = clusters.of("north");
  await north.daemon[Symbol.asyncDispose]();
  cpSync(clusters.folder, `${folder}/volumes/demo`, { recursive: true });
  cpSync(north.configFile, `${folder}/volumes/settings/daemon.yaml`);
  await runTool(
    "sh",
    ["-ec", `chown -R 0:${pod.securityContext.fsGroup} volumes; chmod -R ug=rX,o= volumes`],
    folder,
  );
  restrict(bundle, config.Entrypoint, {
    "/etc/causeway": `${folder}/volumes/settings`,
    [clusters.folder]: `${folder}/volumes/demo`,
  });

  const [state, id] = [`--root=${folder}/state`, `causeway-test-${process.pid}`];
  const runc = (...args: string[]) => runTool("runc", [state, ...args]);
  const running = spawn("runc", [state, "run", `--bundle=${bundle}`, id], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  for (const output of [running.stdout, running.stderr])
    output.on("data", (text) => t.diagnostic(String(text).trim()));
  const exited = once(running, "exit");
  await using _container = {
    [Symbol.asyncDispose]: async () => {
      await runc("delete", "--force", id);
    },
  };

  await ready(north);
  exportService(clusters.of("east"), "orders");
  for (const transport of ["udp", "tcp"] as const)
    await eventually(`north answers over ${transport}`, async () =>
      /^\d/.test(await dig(north, "orders.shop.svc.clusterset.local", "A", transport)),
    );
  await expectStatusPage(north.ports.http);

  const { pid } = JSON.parse(await runc("state", id)) as { pid: number };
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  for (const line of [/^Uid:\t65532\t/m, /^CapBnd:\t0+$/m, /^NoNewPrivs:\t1$/m, /^Seccomp:\t2$/m])
    assert.match(status, line);
  assert.match(readFileSync(`/proc/${pid}/mounts`, "utf8"), /^\S+ \/ \S+ ro,/m);
  assert.equal(await runc("exec", id, "node", "--print", "process.constrainedMemory()"), `${limitBytes}\n`);

  await runc("kill", id, "TERM");
  assert.deepEqual(await exited, [0, null]);
});
