/** The steps that change the daemon's settings or files. The demo has a file for the ConfigMap, and a process for the Deployment. */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { parseDocument } from "yaml";
import { credentialFiles } from "../../../src/demo/credentials.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { CLUSTER_ID_PROPERTY } from "../../../src/kubernetes/clusterset-member/cluster-property-controller.ts";
import { parseHostPort } from "../../../src/model/network/host-port.ts";
import { OUTSIDE_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { status } from "../../daemon/demo-clusters.ts";
import { EXPORTS } from "../../daemon/kinds.ts";
import { HANGS_AFTER_MS } from "../../support/until.ts";
import { restart } from "../operate/primaries.ts";
import { follow } from "./follow.ts";
import { createPolicy, deploy, east, folder, kubectl, north, patch, west } from "./lived-in.ts";

const CHECK_DAEMON = "check --only cluster,daemon --context north";
const ANY_PORT = `${DEMO_HOST}:0`;

/** Changes a setting of north. @param value undefined removes it */
function writeSetting(key: string, value: unknown): void {
  const settings = parseDocument(readFileSync(north.configFile, "utf8"));
  if (value === undefined) settings.deleteIn(key.split("."));
  else settings.setIn(key.split("."), value);
  writeFileSync(north.configFile, settings.toString());
}

function restartWith(key: string, value: unknown): Promise<void> {
  writeSetting(key, value);
  return restart(north);
}

follow({
  code: "ConfigChanged",
  report: CHECK_DAEMON,
  stage: () => writeSetting("zone", "us-a"),
  says: /repair: .* rollout restart/,
  take: () => restart(north),
});

follow({
  code: "ConfigChanged",
  when: "if the daemon could not start with it",
  report: CHECK_DAEMON,
  stage: () => writeSetting("zoone", "us-a"),
  says: /is invalid.*\n +Next, correct .* restart the daemon/,
  take: () => restartWith("zoone", undefined),
});

follow({
  code: "WithoutEffect",
  when: "in failover.default",
  async stage() {
    writeSetting("failover.default.mode", "ActivePassive");
    await restartWith("failover.default.panicPercent", 10);
  },
  says: /set mode: Spill.*edit configmap causeway && .* rollout restart/s,
  take: () => restartWith("failover.default.mode", "Spill"),
});

follow({
  code: "DataPlaneUnknown",
  report: CHECK_DAEMON,
  stage: () => kubectl.ok("--context north annotate nodes --all kube-router.io/pod-cidr=10.30.0.0/16"),
  says: /Next, set `dataPlane`/,
  take: () => restartWith("dataPlane", "kube-proxy"),
});

follow({
  code: "RegionMissing",
  async stage(service) {
    await restartWith("region", "EU");
    deploy(service, [east, north]);
    createPolicy(north, service, { tiers: [{ type: "Regions", regions: ["eu"] }] });
  },
  says: /its setting `region`/,
  take: () => restartWith("region", "eu"),
});

follow({
  code: "NoHub",
  async stage(_service, undo) {
    undo.defer(() => writeSetting("gossip.topology", undefined));
    undo.defer(() => writeSetting("gossip.hubs", undefined));
    writeSetting("gossip.topology", "hubs");
    await restartWith("gossip.hubs", ["kind-east"]);
  },
  says: /No member has the id kind-east.*correct its id/s,
  take: () => restartWith("gossip.hubs", ["east", "west"]),
});

const PEERS = [east, west].map(({ ports }) => `${DEMO_HOST}:${ports.gossip}`);
follow({
  code: "PeerNotFound",
  async stage(_, undo) {
    const server = createServer((socket) => socket.destroy()).listen(0, DEMO_HOST);
    undo.defer(() => void server.close());
    await once(server, "listening");
    await restartWith("gossip.peers", [...PEERS, `${DEMO_HOST}:${(server.address() as AddressInfo).port}`]);
  },
  says: /remove the address/,
  take: () => restartWith("gossip.peers", PEERS),
});

follow({
  code: "OutsideNotPublished",
  async stage(service) {
    deploy(service, [north]);
    patch(north, EXPORTS, service, { spec: { exportedAnnotations: { [OUTSIDE_ANNOTATION]: "Pods" } } });
    await restartWith("outside", {
      listen: ANY_PORT,
      zone: "global.example.com",
      nameServers: ["ns.example.com"],
      namespaces: ["pay"],
      allow: ["127.0.0.0/8"],
    });
  },
  says: /outside\.namespaces lacks shop/,
  take: () => restartWith("outside.namespaces", ["pay", "shop"]),
});

/** @param event `data` if the server must accept the connection, because HTTP/2 begins with its settings */
async function connectToXds(event: "close" | "data"): Promise<void> {
  const { port } = parseHostPort((await status(north)).xds!.listening)!;
  const socket = connect(port, DEMO_HOST).resume();
  await once(socket, event, { signal: AbortSignal.timeout(HANGS_AFTER_MS) });
  socket.destroy();
}

follow({
  code: "XdsClientRefused",
  report: CHECK_DAEMON,
  async stage() {
    await restartWith("xds", { listen: ANY_PORT, allow: north.podCidrs });
    await connectToXds("close");
  },
  says: /not in xds\.allow/,
  async take() {
    await restartWith("xds.allow", [...north.podCidrs, `${DEMO_HOST}/32`]);
    await connectToXds("data");
  },
});

const PROPERTIES = "clusterproperties.about.k8s.io";

function setClusterId(value: string): void {
  north.api.storage.patch(PROPERTIES, { name: CLUSTER_ID_PROPERTY }, { spec: { value } });
}

follow({
  code: "ClusterIdChanged",
  report: CHECK_DAEMON,
  async stage() {
    north.api.storage.create(PROPERTIES, {
      apiVersion: "about.k8s.io/v1beta1",
      kind: "ClusterProperty",
      metadata: { name: CLUSTER_ID_PROPERTY },
      spec: { value: "north" },
    } as never);
    await restartWith("clusterId", undefined);
    setClusterId("south");
  },
  says: /restore the value "north"/,
  take: () => setClusterId("north"),
});

const files = credentialFiles(`${folder}/north`);
const VALID = [readFileSync(files.certificate), readFileSync(files.key)] as const;

/** Writes the files of north as an issuer such as cert-manager does. */
function issue(certificate: Buffer, key: Buffer): void {
  writeFileSync(files.certificate, certificate);
  writeFileSync(files.key, key);
}

follow({
  code: "CertificateProblem",
  report: CHECK_DAEMON,
  stage: () => writeFileSync(files.certificate, "cut off"),
  says: /tls\.crt.*\n +Next, correct the file/,
  take: () => issue(...VALID),
});

const EXPIRY = {
  async stage() {
    issue(readFileSync(files.expiredCertificate), readFileSync(files.expiredKey));
    await restart(north);
  },
  says: /Next, renew it.* issuer/,
  take: () => issue(...VALID),
};
follow({ code: "CertificateExpires", report: CHECK_DAEMON, ...EXPIRY });
follow({ code: "CertificateExpired", report: "check --only peers --context east", ...EXPIRY });
