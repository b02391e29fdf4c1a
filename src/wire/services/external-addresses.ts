import { create } from "@bufbuild/protobuf";
import { MAX_EXTERNAL_ADDRESSES } from "../../model/limits.ts";
import { familyOf } from "../../model/network/address.ts";
import type { ExternalAddresses } from "../../model/record.ts";
import { checkInteger, type FieldError } from "../checks.ts";
import { EntrancesSchema, type Entrances as WireEntrances } from "../gen/gossip_pb.js";
import { addressesFromWire, addressToBytes } from "./addresses.ts";
import { checkPorts, portsFromWire, portsToWire } from "./ports.ts";

export function externalAddressesToWire(
  invalid: FieldError,
  { kind, addresses, ports }: ExternalAddresses,
): WireEntrances {
  checkPorts(invalid, "entrances.ports", ports);
  const bytes = addresses.map(({ family, address }) => addressToBytes(invalid, family, address));
  const wire = create(EntrancesSchema, {
    nodes: kind === "NodePort",
    ipv4: Buffer.concat(bytes.filter(({ length }) => length === 4)),
    ipv6: Buffer.concat(bytes.filter(({ length }) => length === 16)),
    ports: portsToWire(ports),
  });
  readAddresses(invalid, wire); // Throws if the order or the number of the addresses is invalid.
  return wire;
}

export function externalAddressesFromWire(invalid: FieldError, wire: WireEntrances): ExternalAddresses {
  const ports = portsFromWire(invalid, "entrances.ports", wire.ports);
  checkPorts(invalid, "entrances.ports", ports);
  return { kind: wire.nodes ? "NodePort" : "LoadBalancer", addresses: readAddresses(invalid, wire), ports };
}

function readAddresses(invalid: FieldError, wire: WireEntrances): ExternalAddresses["addresses"] {
  const addresses = addressesFromWire(invalid, wire);
  checkInteger(invalid, "its entrances", addresses.length, 1, MAX_EXTERNAL_ADDRESSES);
  return addresses.map((address) => ({ family: familyOf(address), address }));
}
