import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { parse } from "yaml";
import { allYamlOf } from "../../clients/documents.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { cutPower, east } from "../kubelet/shop.ts";
import { resourcePath } from "../support/test-cluster.ts";
import { CLIENT_NODE, SYSCTLS_PATCH } from "./client-pod.ts";
import { PAGE } from "./servers.ts";

const NAMESPACE = "sysctls";

interface Sysctl {
  readonly name: string;
}

/** Shows that exactly the sysctls for which the page asks the kubelet's consent need it, and then gives that consent. */
export async function allowSysctls(): Promise<void> {
  const consent = allYamlOf(PAGE)[0]!;
  const unsafe: readonly string[] = parse(consent).allowedUnsafeSysctls;
  const all: readonly Sysctl[] = parse(SYSCTLS_PATCH.split("'")[1]!).spec.template.spec.securityContext
    .sysctls;
  await createNamespace(east, NAMESPACE);
  await Promise.all(
    all.map((each) => expectPod([each], unsafe.includes(each.name) ? /SysctlForbidden/ : /Running/)),
  );
  {
    await using _reboot = await cutPower(CLIENT_NODE);
    appendFileSync(`${east.facts.folder}/disk-${CLIENT_NODE.name}/var/lib/kubelet/config.yaml`, consent);
  }
  await expectPod(all, /Running/);
  await east.kubectl.ok(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=baseline`);
  await until("Pod Security to apply", () => assert.rejects(createPod(all), /forbidden sysctls/));
  await east.api.delete(`/api/v1/namespaces/${NAMESPACE}`);
}

async function expectPod(sysctls: readonly Sysctl[], status: RegExp): Promise<void> {
  const path = resourcePath("pods", NAMESPACE, await createPod(sysctls));
  await until(`a pod to be ${status}`, async () =>
    assert.match(JSON.stringify(await east.api.find(path)), status),
  );
}

/** @returns its name */
async function createPod(sysctls: readonly Sysctl[]): Promise<string> {
  const name = `pod-${crypto.randomUUID()}`;
  const containers = [{ name: "client", image: "client" }];
  await east.create(resourcePath("pods", NAMESPACE), {
    metadata: { name },
    spec: { nodeName: CLIENT_NODE.name, securityContext: { sysctls }, containers },
  });
  return name;
}
