import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { connect as connectTcp } from "node:net";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  AnySchema,
  type ClusterLoadAssignment,
  ClusterLoadAssignmentSchema,
  DiscoveryRequestSchema,
  DiscoveryResponseSchema,
} from "../../src/wire/gen/xds/xds_pb.js";
import { ADS_METHOD, TYPE_URLS } from "../../src/xds/messages.ts";

const HOST = "127.0.0.1";
const PREFIX_BYTES = 5;

export type Request = MessageInitShape<typeof DiscoveryRequestSchema>;

export function encodeRequest(request: Request): Uint8Array {
  return toBinary(DiscoveryRequestSchema, create(DiscoveryRequestSchema, request));
}

export function decodeResponse(bytes: Uint8Array) {
  const { typeUrl, nonce, resources } = fromBinary(DiscoveryResponseSchema, bytes);
  const assignments = (typeUrl === TYPE_URLS.endpoints ? resources : []).map((resource) =>
    fromBinary(ClusterLoadAssignmentSchema, fromBinary(AnySchema, resource).value),
  );
  return { typeUrl, nonce, count: resources.length, assignments };
}

/** The addresses of priority 0. */
export function chosenOf({ endpoints }: ClusterLoadAssignment): readonly string[] {
  return endpoints
    .filter(({ priority }) => priority === 0)
    .flatMap(({ lbEndpoints }) =>
      lbEndpoints.map(({ endpoint }) => endpoint!.address!.socketAddress!.address),
    );
}

/** An xDS stream on its own connection to loopback. It accepts each response, and never dials an endpoint. */
export class AdsClient implements Disposable {
  /** The result of {@link chosenOf} by target. */
  readonly chosen = new Map<string, readonly string[]>();
  readonly stream: ClientHttp2Stream;
  /** When the last response arrived, by `performance.now()`. */
  receivedAtMs = 0;
  /** The status and its message, or `closed`. Undefined while the stream is open. */
  end: string | undefined;
  readonly #session: ClientHttp2Session;
  readonly #names = new Map<string, string[]>();
  #unread = Buffer.alloc(0);

  /** @param localAddress an address in 127.0.0.0/8 */
  constructor(port: number, localAddress = HOST) {
    const createConnection = () => connectTcp({ host: HOST, port, localAddress, noDelay: true });
    this.#session = connect(`http://${HOST}:${port}`, { createConnection }).on("error", () => {});
    const headers = {
      ":method": "POST",
      ":path": ADS_METHOD,
      "content-type": "application/grpc",
      te: "trailers",
    };
    this.stream = this.#session.request(headers).on("error", () => {});
    this.stream.on("data", (bytes: Buffer) => this.#read(bytes));
    for (const event of ["response", "trailers"])
      this.stream.on(event, (fields: Record<string, string | undefined>) => {
        if (fields["grpc-status"] !== undefined)
          this.end = `${fields["grpc-status"]} ${decodeURI(fields["grpc-message"] ?? "")}`;
      });
    this.#session.on("close", () => {
      this.end ??= "closed";
    });
  }

  /** Requests all three resources of each target, as gRPC does. */
  watch(targets: readonly string[]): this {
    for (const typeUrl of Object.values(TYPE_URLS)) {
      this.#names.set(typeUrl, [...targets]);
      this.request({ typeUrl, resourceNames: [...targets] });
    }
    return this;
  }

  request(request: Request): void {
    const bytes = encodeRequest(request);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(bytes.length, 1);
    if (this.stream.writable) this.stream.write(Buffer.concat([prefix, bytes]));
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }

  #read(bytes: Buffer): void {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    while (this.#unread.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + this.#unread.readUInt32BE(1);
      if (this.#unread.length < end) return;
      const { typeUrl, nonce, assignments } = decodeResponse(this.#unread.subarray(PREFIX_BYTES, end));
      this.#unread = this.#unread.subarray(end);
      for (const each of assignments) this.chosen.set(each.clusterName, chosenOf(each));
      this.receivedAtMs = performance.now();
      this.request({ typeUrl, responseNonce: nonce, resourceNames: this.#names.get(typeUrl) ?? [] });
    }
  }
}
