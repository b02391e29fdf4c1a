/**
 * A webhook that responds to all requests with the JSON in the environment variable RESPONSE. The variables CERTIFICATE and KEY
 * contain its certificate and key as PEM. It runs in the network namespace of a node, where the API server can reach it, and
 * prints its port. Each response waits for DELAY_MS.
 */
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { CERTIFICATE: cert, KEY: key, RESPONSE = "", DELAY_MS } = process.env;

const server = createServer({ cert, key }, (request, response) => {
  void json(request).then(async (review) => {
    await sleep(Number(DELAY_MS));
    const { uid } = (review as { readonly request: { readonly uid: string } }).request;
    response.setHeader("content-type", "application/json");
    response.end(
      JSON.stringify({
        apiVersion: "admission.k8s.io/v1",
        kind: "AdmissionReview",
        response: { uid, ...(JSON.parse(RESPONSE) as object) },
      }),
    );
  });
});
server.listen(0, () => process.stdout.write(`${(server.address() as AddressInfo).port}\n`));
