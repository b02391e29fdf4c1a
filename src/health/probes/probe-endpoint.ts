import { connect as connectHttp2, constants } from "node:http2";
import { connect } from "node:net";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { ProbeRules } from "../../model/failover.ts";
import { formatHostPort } from "../../model/network/host-port.ts";
import { http } from "../../runtime/node-http.ts";
import { isOwnError } from "../handshake/result.ts";

export interface Probe {
  readonly address: string;
  readonly port: number;
  /** Host header of HTTP, `:authority` of gRPC. */
  readonly authority: string;
  readonly rules: Pick<ProbeRules, "kind" | "path" | "service" | "timeoutMs">;
}

/** Whether the probe succeeded. Undefined if the probe could not be sent for a reason in this process, such as too many open files. */
export type ProbeOutcome = boolean | undefined;

/**
 * Probes one endpoint as the kubelet does: a TCP connection; a GET with a status from 200 to 399, without following
 * redirects; or the gRPC health check (grpc/grpc, doc/health-checking.md). Never rejects.
 */
export function probeEndpoint(probe: Probe, signal: AbortSignal): Promise<ProbeOutcome> {
  const { timeoutMs, kind } = probe.rules;
  const end = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  switch (kind) {
    case "TCP":
      return probeTcp(probe, end);
    case "HTTP":
      return probeHttp(probe, end);
    case "GRPC":
      return probeGrpc(probe, end);
  }
}

/** Returns undefined for an error of this process, and false for any other error. */
function resultOf(error: Error): false | undefined {
  const { code } = (error.cause ?? error) as NodeJS.ErrnoException; // HTTP/2 reports the error of the socket as `cause`.
  return isOwnError(code) ? undefined : false;
}

function probeTcp({ address, port }: Probe, signal: AbortSignal): Promise<ProbeOutcome> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, signal });
    const finish = (result: ProbeOutcome) => {
      resolve(result);
      socket.destroy();
    };
    socket.once("connect", () => finish(true));
    socket.on("error", (error) => finish(resultOf(error)));
  });
}

function probeHttp({ address, port, authority, rules }: Probe, signal: AbortSignal): Promise<ProbeOutcome> {
  return new Promise((resolve) => {
    const headers = { host: authority, "user-agent": "causeway", connection: "close" };
    const get = http.request({ host: address, port, path: rules.path, headers, agent: false, signal });
    get.once("response", ({ statusCode = 500 }) => {
      resolve(statusCode >= 200 && statusCode < 400);
      get.destroy();
    });
    // For status 101, Node emits `upgrade` instead of `response` or `error`.
    get.once("upgrade", (_response, socket) => {
      resolve(false);
      socket.destroy();
    });
    get.on("error", (error) => resolve(resultOf(error)));
    get.once("close", () => resolve(false)); // Always end the probe, because the number of open probes is limited.
    get.end();
  });
}

const { HTTP2_HEADER_METHOD, HTTP2_HEADER_PATH, HTTP2_HEADER_AUTHORITY } = constants;
/** Maximum size of a gRPC health response. A usual one has 7 bytes. */
const MAX_RESPONSE_BYTES = 4_096;

function probeGrpc({ address, port, authority, rules }: Probe, signal: AbortSignal): Promise<ProbeOutcome> {
  return new Promise((resolve) => {
    const session = connectHttp2(`http://${formatHostPort({ host: address, port })}`);
    const finish = (result: ProbeOutcome) => {
      resolve(result);
      session.destroy();
    };
    session.on("error", (error) => finish(resultOf(error)));
    signal.addEventListener("abort", () => finish(false), { once: true });
    const stream = session.request({
      [HTTP2_HEADER_METHOD]: "POST",
      [HTTP2_HEADER_PATH]: "/grpc.health.v1.Health/Check",
      [HTTP2_HEADER_AUTHORITY]: authority,
      "content-type": "application/grpc",
      te: "trailers",
    });
    let received = Buffer.alloc(0);
    stream.on("data", (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      if (received.length > MAX_RESPONSE_BYTES) finish(false);
    });
    stream.on("error", (error) => finish(resultOf(error)));
    stream.on("close", () => finish(isServing(received)));
    stream.end(healthCheckRequest(rules.service));
  });
}

/** A gRPC message starts with a flag for compression, and its length. */
const PREFIX_BYTES = 5;
const SERVING = 1;

/** Encodes a `HealthCheckRequest` as a gRPC message. Field 1 is the name of the service. */
function healthCheckRequest(service: string): Buffer {
  const writer = new BinaryWriter();
  const message = (
    service === "" ? writer : writer.tag(1, WireType.LengthDelimited).string(service)
  ).finish();
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Whether the bytes are an uncompressed `HealthCheckResponse` whose field 1 is SERVING. Other fields are ignored. */
function isServing(received: Buffer): boolean {
  const length = received.length - PREFIX_BYTES;
  if (length < 0 || received[0] !== 0 || received.readUInt32BE(1) !== length) return false;
  const reader = new BinaryReader(received.subarray(PREFIX_BYTES));
  let status = 0;
  try {
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === 1 && type === WireType.Varint) status = reader.int32();
      else reader.skip(type, field);
    }
  } catch {
    return false; // The message is malformed.
  }
  return status === SERVING;
}
