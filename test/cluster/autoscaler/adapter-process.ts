/**
 * An adapter for the custom metrics API, with one metric of pods. It reads each value from the pod when it is requested.
 * It runs in a pod, and the environment variable ADAPTER contains its `AdapterOptions` as JSON.
 * @see https://kubernetes.io/docs/reference/external-api/custom-metrics.v1beta2/
 */
import { createServer } from "node:https";
import { ApiClient } from "../support/api-client.ts";
import type { PodObject } from "../support/objects.ts";
import type { AdapterOptions } from "./adapter.ts";

const { api, cert, key, port, groupVersion, metric, podPort } = JSON.parse(
  process.env.ADAPTER!,
) as AdapterOptions;
const client = new ApiClient(api);
const TIMEOUT_MS = 5_000;

/** @returns no value for a pod that does not respond */
async function readPod({ metadata: { namespace, name }, status }: PodObject): Promise<readonly object[]> {
  const host = status?.podIPs?.[0]?.ip;
  if (host === undefined) return [];
  try {
    const response = await fetch(`http://${host}:${podPort}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const value = `${Math.round(1_000 * Number(await response.text()))}m`;
    const describedObject = { apiVersion: "v1", kind: "Pod", namespace, name };
    return [{ describedObject, metric: { name: metric }, timestamp: new Date(), value }];
  } catch {
    return [];
  }
}

/** @returns undefined for an unknown path */
async function respondTo({ pathname, searchParams }: URL): Promise<object | undefined> {
  if (pathname === `/apis/${groupVersion}`) {
    const resource = { name: `pods/${metric}`, namespaced: true, kind: "MetricValueList", verbs: ["get"] };
    return { apiVersion: "v1", kind: "APIResourceList", groupVersion, resources: [resource] };
  }
  const namespace = new RegExp(`/namespaces/([^/]+)/pods/[^/]+/${metric}$`).exec(pathname)?.[1];
  if (namespace === undefined) return undefined;
  const pods = await client.list<PodObject>(`/api/v1/namespaces/${namespace}/pods`, String(searchParams));
  const items = (await Promise.all(pods.map(readPod))).flat();
  return { apiVersion: groupVersion, kind: "MetricValueList", metadata: {}, items };
}

createServer({ cert, key }, (request, response) => {
  respondTo(new URL(request.url!, "https://localhost")).then(
    (body) =>
      response.writeHead(body ? 200 : 404, { "content-type": "application/json" }).end(JSON.stringify(body)),
    (error: unknown) => response.writeHead(500).end(String(error)),
  );
}).listen(port);
