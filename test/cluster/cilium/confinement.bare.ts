/** Cilium stays inside its nodes, and cilium.sh does not start it otherwise. */
import assert from "node:assert/strict";
import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../commands.ts";
import { readFacts } from "../harness/facts.ts";
import { findPackages, Machine, runInNode } from "../harness/real-nodes/machine.ts";
import { Run } from "../harness/runs.ts";
import type { Programs } from "../programs/programs.ts";

const SCRIPT = join(import.meta.dirname, "../harness/real-nodes/cilium.sh");

test("each node has its own cgroup and its own bpffs, with the socket programs of its agent", async () => {
  const paths = ["/run/cilium/cgroupv2", "/sys/fs/bpf/cilium/socketlb"];
  const nodes = readFacts().clusters.flatMap((cluster) => cluster.nodes);
  const identities: string[] = [];
  for (const { pidFile } of nodes) {
    const output = await runInNode(Number(readFileSync(pidFile!, "utf8")), ["stat", "-c", "%d:%i", ...paths]);
    identities.push(...output.trim().split("\n"));
  }
  assert.equal(new Set(identities).size, nodes.length * paths.length, identities.join());
});

/**
 * Runs cilium.sh in a new node, with a program in place of the agent that only reports its start.
 * @param change shell commands that run in the node first
 * @returns the log of that program
 */
async function startAfter(change: string): Promise<string> {
  await using trial = new Run();
  const folder = join(trial.folder, "trial");
  const disk = join(folder, "disk-trial");
  const machine = new Machine("trial", `${trial.prefix}-trial`, folder, {
    kubeApiserver: "/none",
  } as Programs);
  machine.write(
    "cilium/environment",
    `PROGRAMS=${disk} SOURCES=${disk} HAS_OPERATOR=false K8S_NODE_NAME=trial`,
  );
  machine.write("cilium/kubeconfig", "");
  machine.write("bpf/node_config.h", "");
  machine.write("cilium-agent", "#!/bin/sh\necho started; sleep infinity");
  chmodSync(join(disk, "cilium-agent"), 0o755);
  await machine.resetCgroups();
  const log = join(folder, "cilium-agent-trial.log");
  const script = `cd ${disk}; ${change}; ${SCRIPT} ${disk}/cilium
    until [ -s ${log} ]; do sleep 0.1; done; cat ${log}`;
  const boot = machine.bootArguments(await findPackages());
  return await run("unshare", ["--net", ...boot, "sh", "-ec", script], { environment: machine.environment });
}

test("cilium.sh starts the agent in a node", async () => {
  assert.equal(await startAfter("true"), "started\n");
});

const DANGERS = {
  "is not the node's own cgroup": "echo 1 > cgroup-inode.txt",
  "kernel.unprivileged_bpf_disabled is writable":
    "mount -t tmpfs tmpfs /proc/sys/kernel; touch /proc/sys/kernel/unprivileged_bpf_disabled",
  "net.core.bpf_jit_enable exists":
    "mount -t tmpfs tmpfs /proc/sys/net/core; touch /proc/sys/net/core/bpf_jit_enable",
};

for (const [reason, change] of Object.entries(DANGERS))
  test(`cilium.sh refuses to start the agent, and says "${reason}"`, async () => {
    await assert.rejects(startAfter(change), new RegExp(`Cilium was not started.*${reason}`));
  });
