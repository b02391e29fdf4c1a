import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { json } from "node:stream/consumers";
import type { Labels } from "./prometheus.ts";
import { startServer } from "./server-process.ts";

export interface Route {
  readonly receiver: string;
  readonly routes?: readonly Route[];
  readonly [setting: string]: unknown;
}

/** A configuration of Alertmanager without its receivers. */
export interface Routing {
  readonly route: Route;
  readonly inhibit_rules?: readonly object[];
}

/** What Alertmanager sends to a webhook. */
export interface Notification {
  readonly receiver: string;
  readonly status: "firing" | "resolved";
  readonly alerts: readonly {
    readonly status: "firing" | "resolved";
    readonly startsAt: string;
    readonly labels: Labels;
    readonly annotations: Labels;
  }[];
}

export interface Alertmanager extends AsyncDisposable {
  readonly address: string;
  /** The notifications that a receiver has got since the start or `forget`. */
  sentTo(receiver: string): readonly Notification[];
  forget(): void;
  /** Makes alerts fire, as Prometheus does. */
  fire(alerts: readonly Labels[]): Promise<void>;
}

/** Runs Debian's Alertmanager. Each receiver is a webhook of this process. */
export async function startAlertmanager(routing: Routing): Promise<Alertmanager> {
  await using parts = new AsyncDisposableStack();
  let notifications: Notification[] = [];
  const webhook = createServer((request, response) => {
    void json(request).then((body) => {
      notifications.push(body as Notification);
      response.end();
    });
  });
  await once(parts.use(webhook).listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
  const receivers = Array.from(new Set(receiversOf(routing.route)), (name) => ({
    name,
    webhook_configs: [{ url }],
  }));
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-alertmanager-`)).path;
  writeFileSync(`${folder}/config.json`, JSON.stringify({ ...routing, receivers }));
  // An empty address for the cluster turns off the gossip between Alertmanagers, which would listen on all interfaces.
  const args = ["--config.file=config.json", "--storage.path=data", "--cluster.listen-address="];
  const { address } = parts.use(await startServer("prometheus-alertmanager", args, folder));
  const opened = parts.move();
  return {
    address,
    sentTo: (receiver) => notifications.filter((each) => each.receiver === receiver),
    forget() {
      notifications = [];
    },
    async fire(alerts) {
      const response = await fetch(`http://${address}/api/v2/alerts`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(alerts.map((labels) => ({ labels }))),
      });
      assert.ok(response.ok, await response.text());
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

function receiversOf({ receiver, routes = [] }: Route): readonly string[] {
  return [receiver, ...routes.flatMap(receiversOf)];
}
