import { createAuthority } from "../../../src/certificates/authority.ts";
import type { KubeClient } from "../../../src/kubernetes/client/client.ts";
import { FakeApi, type FakeApiOptions, type FakeExchange } from "../../support/fake-api.ts";

export const get = { method: "GET", path: "/version" } as const;

/** Responds 401 to all tokens but one. */
export function guard(token: () => string) {
  return (exchange: FakeExchange) => {
    const isKnown = exchange.headers.authorization === `Bearer ${token()}`;
    exchange.json(isKnown ? 200 : 401, { kind: "Status", code: isKnown ? 200 : 401 });
  };
}

export async function statusOf(client: KubeClient): Promise<number> {
  return (await client.request(get)).status;
}

export async function startTls(hosts: readonly string[]) {
  const authority = await createAuthority("Kubernetes");
  const { certificatePem: cert, keyPem: key } = await authority.issueServer({ hosts });
  const tls: FakeApiOptions["tls"] = { cert, key, ca: authority.certificatePem };
  return { authority, api: await FakeApi.start({ tls }) };
}
