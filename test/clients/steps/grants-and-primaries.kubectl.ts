/** The steps whose mistakes cost imports or data. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { patchMember, status } from "../../daemon/demo-clusters.ts";
import { EXPORTS, SLICES } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { CONTEXTS } from "../operate/demo.ts";
import { cutLinks } from "../operate/primaries.ts";
import { CHECK, commandAfter, follow, repair, run } from "./follow.ts";
import {
  annotate,
  createNamespace,
  deploy,
  deployPrimary,
  east,
  expectUsed,
  folder,
  north,
  remove,
  scale,
  west,
} from "./lived-in.ts";

follow({
  code: "NamespaceNotGranted",
  when: "with the default grants",
  report: `${CHECK} --all-contexts`,
  stage(_, undo) {
    createNamespace("openshift-storage");
    deploy("openshift-storage/ceph", [east]);
    undo.defer(() => remove("openshift-storage/ceph"));
  },
  says: /patch clustersetmembers.causeway.dev east .*\n.*patch clustersetmembers.causeway.dev east /,
  async take(_, printed) {
    await repair(printed);
    await expectUsed("openshift-storage/ceph", "east");
  },
});

follow({
  code: "NamespaceNotGranted",
  when: "if two clusters export the service, and another namespace is refused too",
  report: "explain media/films --context north",
  async stage(_, undo) {
    await patchMember(north, "east", { grants: { namespaces: ["shop", "pay"] } });
    for (const namespace of ["archive", "media"]) createNamespace(namespace);
    for (const service of ["archive/tapes", "media/films"]) deploy(undo.adopt(service, remove));
  },
  says: /patch clustersetmembers.causeway.dev .*patch clustersetmembers.causeway.dev /s,
  async take() {
    const printed = await expectCommand(
      "explain media/films --context north",
      2,
      /^ {2}\w+ exports it, but/m,
    );
    assert.doesNotMatch(printed, /u000a|causeway export|archive/);
    for (const line of printed.match(/Next, .*/g)!) await run(commandAfter("Next, ", line));
    await expectUsed("media/films", "east,west");
    await expectCommand("explain archive/tapes --context north", 2, /Otherwise delete the export/);
    remove("archive/tapes");
  },
});

follow({
  code: "AddressNotGranted",
  stage(service) {
    deploy(service, [west], { selector: {} });
    const [namespace, name] = service.split("/");
    west.api.storage.create(SLICES, {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { namespace, name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: [{ name: "http", port: 80 }],
      endpoints: [{ addresses: ["10.21.0.5"] }],
    } as never);
  },
  says: /10\.21\.0\.5.*add its RANGE/s,
  take: (_, printed) => repair(printed.replaceAll("RANGE", "10.21.0.0/16")),
});

follow({
  code: "TooManyServices",
  async stage(service) {
    await patchMember(north, "east", { grants: { maxServices: 1 } });
    await eventually(async () =>
      (await status(north)).problems.some(({ code }) => code === "NearServiceLimit"),
    );
    deploy(service, [east]);
  },
  async take(service, printed) {
    await expectCommand(
      `explain ${service} --context north`,
      2,
      /patch clustersetmembers.causeway.dev east .*maxServices/,
    );
    await repair(printed);
    await expectUsed(service, "east");
  },
});

follow({
  code: "NearServiceLimit",
  stage: () => patchMember(north, "east", { grants: { maxServices: 1 } }),
});

follow({
  code: "NothingReady",
  when: "if the primary has failed",
  report: "status --all-contexts",
  async stage(service) {
    await deployPrimary(service);
    scale(east, service, 0);
  },
  says: /1\. First stop the writes in east.*\n +2\. Make the copy in west writable.*\n +3\. .*\n +4\. Keep the copy in east stopped/,
  async take(service, printed) {
    const result = await run(commandAfter("3. ", printed));
    assert.equal(result.match(/^✓ \w+: follows term 2: clients use only west/gm)?.length, 3, result);
    assert.match(result, /Keep the copy in east stopped until it is a replica of west/);
    await expectUsed(service, "west");
  },
});

follow({
  code: "TermTied",
  report: "status --all-contexts",
  async stage(service) {
    await deployPrimary(service);
    annotate(west, EXPORTS, service, "term", "1");
  },
  says: /1\. Choose the copy that was promoted last.*\n +2\. Then stop the writes in all others/,
  async take(service, printed) {
    scale(east, service, 0);
    await run(commandAfter("3. ", printed).replace("CLUSTER", "west"));
    await expectUsed(service, "west");
  },
});

follow({
  code: "SecondPrimary",
  when: "for an attached Service",
  report: "status --context west",
  async stage(service) {
    await deployPrimary(service);
    annotate(west, "services", service, "attach", service.split("/")[1]!);
  },
  says: /scale them down/,
  take: (service) => scale(west, service, 0),
});

follow({
  code: "NotConsented",
  async stage(service) {
    await deployPrimary(service);
    deploy(service, [north]);
  },
});

follow({
  code: "TermLowered",
  async stage(service) {
    await deployPrimary(service);
    annotate(east, EXPORTS, service, "term", null);
  },
  says: /The export in east .*promote it again/s,
  take: (service) => expectCommand(`promote ${service} --to east ${CONTEXTS}`, 0, /term 1 stays/),
});

follow({
  code: "TermIgnored",
  async stage(service) {
    await deployPrimary(service);
    annotate(west, EXPORTS, service, "term", "5000");
  },
  says: /The term of west .*remove its annotation/s,
  take: (service) => annotate(west, EXPORTS, service, "term", null),
});

const partition = new DisposableStack();
follow({
  code: "SecondPrimary",
  when: "if the old primary returns without contact",
  report: "status --all-contexts",
  async stage(service, undo) {
    await deployPrimary(service);
    rmSync(`${folder}/power/east`);
    undo.use(partition).use(cutLinks(folder, "east-west", "east-north"));
    await expectCommand(`promote ${service} --to west --contexts west,north`, 0);
    writeFileSync(`${folder}/power/east`, "");
  },
  says: /is that of west, with term 2.*\n +1\. Stop the copy in east.*\n +2\. Restore the contact between east and the other/,
  async take(service, printed) {
    const newest = /Keep the copy in west.*\n +1\. .*\n +2\. .*\n +3\. .*\n +4\. /;
    const explainAfter = async (start: string, text: string) =>
      assert.doesNotMatch(
        await expectCommand(commandAfter(start, text).replace(/^\S+ /, ""), 2, newest),
        /✓/,
      );
    await explainAfter("Next, keep only", printed);
    const oneSide = await awaitCommand(
      `explain ${service} --context east`,
      0,
      /^! east/,
      /may have been promoted: west/,
    );
    await explainAfter("Before you rely", oneSide);

    scale(east, service, 0);
    // The stopped copy must not lead to another promotion.
    const stopped = await awaitCommand(`${CHECK} --all-contexts`, 2, newest, /✗ NothingReady/);
    assert.doesNotMatch(stopped, new RegExp(`${service} does not leave|causeway check`));
    partition.dispose();
    await expectUsed(service, "west");
    assert.match(
      await run(commandAfter("3. Confirm", printed)),
      /✓ east: follows term 2: clients use only west/,
    );
  },
});
