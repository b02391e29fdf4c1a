/** The commands and the real kubectl, behind a gateway that speaks HTTP/2. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { constants, createSecureServer, type Http2ServerRequest } from "node:http2";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { expectCommand } from "../../cli/common/expect-command.ts";
import { eventually } from "../../support/eventually.ts";
import { loginByPlugin } from "../../support/login-plugin.ts";
import { findKubectl } from "../kubectl.ts";
import { findProxies, refuseProxy, setVariable, wrapKubectl } from "../wrappers.ts";

const program = await findKubectl();
process.env.PATH = `${dirname(program)}:${process.env.PATH}`;
const temporary = mkdtempDisposableSync(`${tmpdir()}/causeway-gateway-`);
after(() => temporary.remove());
const folder = temporary.path;
const authority = await createAuthority("Gateway");
const { keyPem: key, certificatePem: cert } = await authority.issueServer({ hosts: ["127.0.0.1"] });

const CONFIG_MAP = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "custom", namespace: "shop" } };
const CREATION = "POST /api/v1/namespaces/shop/configmaps?fieldManager=causeway-cli";

type Fault = (request: Http2ServerRequest) => void;
/** The server has not processed a stream that it refuses, or that is after the last one of its GOAWAY. */
const refuse: Fault = ({ stream }) => stream.close(constants.NGHTTP2_REFUSED_STREAM);
const goAway: Fault = ({ stream }) => stream.session!.goaway(constants.NGHTTP2_NO_ERROR, stream.id! - 2);
const reset: Fault = ({ stream }) => stream.close(constants.NGHTTP2_INTERNAL_ERROR);
const protocolError: Fault = ({ stream }) => stream.close(constants.NGHTTP2_PROTOCOL_ERROR);

/** Makes a gateway the current context. It plays one of `faults` for each request, and lists in `answered` the other requests. */
async function useGateway(t: TestContext, bodyOf: (url: string) => object = () => ({ items: [] })) {
  const faults: Fault[] = [];
  const answered: string[] = [];
  const server = createSecureServer({ key, cert }, (request, response) => {
    void text(request).then(() => {
      const fault = faults.shift();
      if (fault) return fault(request);
      answered.push(`${request.method} ${request.url}`);
      response
        .writeHead(200, { "content-type": "application/json" })
        .end(JSON.stringify(bodyOf(request.url)));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const cluster = {
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    "certificate-authority-data": btoa(authority.certificatePem),
  };
  const config = {
    clusters: [{ name: "east", cluster }],
    users: [{ name: "east", user: { token: "tests" } }],
    contexts: [{ name: "east", context: { cluster: "east", user: "east" } }],
    "current-context": "east",
  };
  writeFileSync(`${folder}/config`, JSON.stringify(config));
  setVariable(t, "KUBECONFIG", `${folder}/config`);
  return { faults, answered };
}

test("a creation and a JSON patch are repeated after a GOAWAY, without another login", async (t) => {
  const { faults, answered } = await useGateway(t);
  const login = loginByPlugin(`${folder}/config`, folder);
  await using kubectl = new Kubectl("east", { kubeconfig: login.kubeconfig });
  await kubectl.api.version();
  faults.push(goAway, refuse);
  await kubectl.api.create(CONFIG_MAP);
  faults.push(refuse, goAway);
  await kubectl.api.patchStatus("ClusterSetMember", { name: "east" }, [{}]);
  assert.deepEqual(answered.slice(1), [
    CREATION,
    "PATCH /apis/causeway.dev/v1alpha1/clustersetmembers/east/status?fieldManager=causeway-cli",
  ]);
  assert.deepEqual([faults, login.takeCount()], [[], 1]);
});

test("a creation that was not processed is also repeated without the proxy", async (t) => {
  refuseProxy(t);
  const { faults, answered } = await useGateway(t);
  await using kubectl = new Kubectl("east");
  faults.push(refuse);
  await kubectl.api.create(CONFIG_MAP);
  assert.deepEqual(answered, [CREATION]);
});

test("after a reset, the first read and a check of permissions are repeated, but no creation", async (t) => {
  const { faults, answered } = await useGateway(t, () => ({ status: { allowed: true } }));
  await using kubectl = new Kubectl("east");
  faults.push(reset);
  await kubectl.api.version();
  faults.push(reset);
  assert.equal(await kubectl.api.mayCreate("Pod", "shop"), true);
  faults.push(reset);
  await assert.rejects(
    kubectl.api.create(CONFIG_MAP),
    /Cannot create ConfigMap shop\/custom: .*stream error/,
  );
  assert.equal(answered.length, 2);
});

test("a creation and a JSON patch are not repeated after a protocol error, because the server may have applied them", async (t) => {
  const { faults, answered } = await useGateway(t);
  await using kubectl = new Kubectl("east");
  faults.push(protocolError);
  await assert.rejects(kubectl.api.create(CONFIG_MAP), /PROTOCOL_ERROR/);
  faults.push(protocolError);
  await assert.rejects(kubectl.api.patchStatus("ClusterSetMember", { name: "east" }, [{}]), /PROTOCOL_ERROR/);
  assert.deepEqual(answered, []);
});

test("a gateway that refuses every attempt ends the request with its error", async (t) => {
  const { faults } = await useGateway(t);
  await using kubectl = new Kubectl("east");
  faults.push(...Array<Fault>(20).fill(refuse));
  await assert.rejects(kubectl.api.create(CONFIG_MAP), /REFUSED_STREAM/);
});

test("all pages of a table are read, also after a page that the gateway has emptied", async (t) => {
  await useGateway(t, (url) =>
    url.includes("continue=next")
      ? { kind: "Table", rows: [{ cells: ["last"] }] }
      : { kind: "Table", metadata: { continue: "next" }, rows: [] },
  );
  await using kubectl = new Kubectl("east");
  assert.deepEqual(await kubectl.api.listRows("CustomResourceDefinition"), [["last"]]);
});

test("objects whose names begin with exec or attach can be read in a namespace that is called pods", async (t) => {
  await useGateway(t, (url) => ({ url }));
  await using kubectl = new Kubectl("east");
  assert.ok(await kubectl.api.get("Service", "executor", "pods"));
  assert.ok(await kubectl.api.get("Pod", "attach", "pods"));
});

test("no proxy outlives a command behind a wrapper, on a machine without pgrep", async (t) => {
  await useGateway(t, () => ({ items: [], metadata: {}, spec: {} }));
  mkdirSync(`${folder}/bin`);
  symlinkSync(program, `${folder}/bin/kubectl`);
  setVariable(t, "TMPDIR", folder);
  const { PATH } = process.env;
  process.env.PATH = `${folder}/bin`;
  wrapKubectl(t, "");
  t.after(() => Object.assign(process.env, { PATH }));
  await expectCommand("peers --daemon-namespace=shop --request-timeout=100s", 3, /No daemon/);
  await eventually(async () => assert.deepEqual(findProxies(folder), []));
});

test("a login that takes too long is named as a possible cause, with the flag for the limit", async (t) => {
  await useGateway(t);
  const { kubeconfig } = loginByPlugin(`${folder}/config`, folder, "sleep 100");
  await expectCommand(
    `services --request-timeout=1s --kubeconfig=${kubeconfig}`,
    3,
    /no answer within 1 s\. If the login or the server is slow, raise --request-timeout/,
  );
});
