/** Problems of the objects and files with which the daemon was installed. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { AUTO_ADDRESS } from "../../config/setting-types.ts";
import { CA_KEY_LOST_ADVICE, CA_KEY_LOST_FILE } from "../../model/ca-key-lost.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { listText } from "../../text/printable.ts";
import type { Started } from "./started.ts";

const MAX_NAMED_SETTINGS = 5;

export function findInstallationWarnings(started: Started, object: string): readonly ClusterWarning[] {
  const messages = [
    ["GossipServiceMissing", describeGossipService(started)],
    ["ConfigChanged", describeConfigChange(started)],
    ["CaKeyLost", describeLostKey(started)],
  ] as const;
  return messages.flatMap(([reason, message]) => (message === undefined ? [] : { reason, object, message }));
}

/** A daemon that does not run behind the Services of the manifests needs this one only for the address `auto`. */
function describeGossipService({ config, kubernetes, replica }: Started): string | undefined {
  const services = kubernetes?.informers.services;
  const { advertise } = config.gossip;
  if (services?.state !== "synced" || replica === undefined || advertise.length === 0) return undefined;
  const exists = (name: string) => services.get(`${replica.namespace}/${name}`) !== undefined;
  if (exists("causeway-gossip") || !(advertise.includes(AUTO_ADDRESS) || exists("causeway-dns")))
    return undefined;
  return `Service ${replica.namespace}/causeway-gossip is missing, so other clusters cannot connect to this one: create it again, or find out why the tool that installs Causeway cannot`;
}

function describeConfigChange({ configWatch }: Started): string | undefined {
  const change = configWatch?.findChange();
  if (change === undefined) return undefined;
  return change.kind === "invalid"
    ? "The configuration has changed and is invalid, so the next start of the daemon fails: correct it. --check-config names the errors"
    : `The configuration has changed (${listText(change.keys, MAX_NAMED_SETTINGS)}), and takes effect only after a restart of the daemon`;
}

function describeLostKey({ config }: Started): string | undefined {
  if (!existsSync(join(dirname(config.tls.certificateFile), CA_KEY_LOST_FILE))) return undefined;
  return `${CA_KEY_LOST_ADVICE}. Until then, this cluster's certificate cannot be renewed`;
}
