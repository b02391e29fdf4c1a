import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { connect, createServer, getCACertificates, setDefaultCACertificates, type TLSSocket } from "node:tls";
import { promisify } from "node:util";
import { type Authority, createAuthority } from "../../src/certificates/authority.ts";
import { useCredentials } from "../../src/grpc/tls.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { naming, type Peer, startPeer } from "../support/grpc-peer.ts";

const [ofEast, ofWest] = await Promise.all([createAuthority("CA of east"), createAuthority("CA of west")]);
const trust = [
  { authority: ofWest, clusters: [parseClusterId("west")] },
  { authority: ofEast, clusters: [parseClusterId("east")] },
];

/** Returns OpenSSL's trace of the decrypted handshake. Node writes it only to standard error, so this needs a process. */
async function traceHandshake({ server }: Peer): Promise<string> {
  const options = { ...server.address, rejectUnauthorized: false, ALPNProtocols: ["h2"], enableTrace: true };
  const client = `require("node:tls").connect(${JSON.stringify(options)}, () => process.exit())`;
  return (await promisify(execFile)(process.execPath, ["--input-type=commonjs", "--eval", client])).stderr;
}

test("threat: a TLS client without a certificate receives no name of another member's CA", async () => {
  await using west = await startPeer({ cluster: "west", authority: ofWest, trust });
  const trace = await traceHandshake(west);
  assert.match(trace, /CertificateRequest.*Issuer: CN ?= ?CA of west/s);
  // The extension must be absent, because RFC 8446 does not allow it to be empty.
  assert.doesNotMatch(trace, /certificate_authorities|CA of east/);

  await using east = await startPeer({ cluster: "east", authority: ofEast, trust });
  assert.equal((await east.dial({ address: west.address }).listener.opening).cluster, "west");
  assert.equal((await west.dial({ address: east.address }).listener.opening).cluster, "east");
});

test("the other TLS clients of the daemon keep their CAs, and do not trust those of members", async () => {
  const readDefaults = () =>
    new Set(getCACertificates().map((pem) => new X509Certificate(pem).fingerprint256));
  const before = readDefaults();
  const authority = await createAuthority("CA of north");
  await using _north = await startPeer({ cluster: "north", authority });
  assert.ok(before.size > 10);
  assert.deepEqual(readDefaults(), before);
});

test("threat: OpenSSL refuses a client from one of the process's default CAs, also if no member has a CA", async (t) => {
  const defaults = getCACertificates();
  t.after(() => setDefaultCACertificates(defaults));
  const ofProcess = await createAuthority("public CA");
  setDefaultCACertificates([ofProcess.certificatePem]);
  await using west = await startPeer({ cluster: "west", authority: ofWest, trust });
  const isAuthorized = async (issuer: Authority, authoritiesPem: readonly string[]) => {
    await using server = createServer({ requestCert: true, rejectUnauthorized: false });
    useCredentials(server, { ...west.credentials.current, authoritiesPem });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { certificatePem: cert, keyPem: key } = await issuer.issueCluster({
      ...naming,
      cluster: parseClusterId("east"),
    });
    const { port } = server.address() as AddressInfo;
    connect({ host: "127.0.0.1", port, cert, key, rejectUnauthorized: false }).on("error", () => {});
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
    socket.destroy();
    return socket.authorized;
  };
  const { authoritiesPem } = west.credentials.current;
  assert.equal(await isAuthorized(ofEast, authoritiesPem), true);
  assert.equal(await isAuthorized(ofProcess, authoritiesPem), false);
  assert.equal(await isAuthorized(ofProcess, []), false);
});
