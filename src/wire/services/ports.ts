import { create } from "@bufbuild/protobuf";
import { MAX_PORTS_PER_SERVICE } from "../../model/limits.ts";
import { isDnsLabel } from "../../model/names.ts";
import type { Port, Protocol } from "../../model/record.ts";
import { isQualifiedName } from "../../text/label-syntax.ts";
import { checkCount, checkInteger, type FieldError } from "../checks.ts";
import { PortSchema, type Port as WirePort, Protocol as WireProtocol } from "../gen/gossip_pb.js";
import { inverse } from "../payload.ts";

const TO_WIRE: Record<Protocol, WireProtocol> = {
  TCP: WireProtocol.TCP,
  UDP: WireProtocol.UDP,
  SCTP: WireProtocol.SCTP,
};
const FROM_WIRE = inverse(TO_WIRE);

export function checkPorts(invalid: FieldError, field: string, ports: readonly Port[]): void {
  checkCount(invalid, field, ports.length, MAX_PORTS_PER_SERVICE);
  for (const [index, port] of ports.entries()) {
    const at = `${field}[${index}]`;
    if (port.name !== "" && !isDnsLabel(port.name))
      throw invalid(`${at}.name`, "empty or a DNS label", port.name);
    checkInteger(invalid, `${at}.port`, port.port, 1, 65_535);
    if (port.appProtocol !== undefined && !isQualifiedName(port.appProtocol)) {
      throw invalid(`${at}.appProtocol`, "a qualified name", port.appProtocol);
    }
  }
}

export function portsToWire(ports: readonly Port[]): WirePort[] {
  return ports.map((port) =>
    create(PortSchema, {
      name: port.name,
      protocol: TO_WIRE[port.protocol],
      port: port.port,
      appProtocol: port.appProtocol ?? "",
    }),
  );
}

export function portsFromWire(invalid: FieldError, field: string, ports: readonly WirePort[]): Port[] {
  return ports.map((port, index) => {
    const protocol = FROM_WIRE.get(port.protocol);
    if (protocol === undefined)
      throw invalid(`${field}[${index}].protocol`, "TCP, UDP or SCTP", port.protocol);
    const { name, port: number, appProtocol } = port;
    return { name, protocol, port: number, ...(appProtocol !== "" && { appProtocol }) };
  });
}
