import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { ChannelCredentials, type ChannelOptions, credentials as grpcCredentials } from "@grpc/grpc-js";
import { formatHostPort, type HostPort } from "../model/network/host-port.ts";
import type { GrpcLimits } from "./grpc-limits.ts";

type SecureConnector = ReturnType<ChannelCredentials["_createSecureConnector"]>;

/** Makes grpc-js use the daemon's own TLS handshake, which verifies the peer's identity. */
export class DialCredentials extends ChannelCredentials {
  readonly #handshake: (tcp: Socket) => Promise<TLSSocket>;
  readonly #beforeConnect: () => Promise<void>;

  /** @param beforeConnect called before each TCP connection; if it rejects, the connection is not opened */
  constructor(handshake: (tcp: Socket) => Promise<TLSSocket>, beforeConnect: () => Promise<void>) {
    super();
    this.#handshake = handshake;
    this.#beforeConnect = beforeConnect;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(
    ...[, , callCredentials]: Parameters<ChannelCredentials["_createSecureConnector"]>
  ): SecureConnector {
    return {
      connect: async (tcp) => ({ socket: await this.#handshake(tcp), secure: true }),
      waitForReady: () => this.#beforeConnect(),
      getCallCredentials: () => callCredentials ?? grpcCredentials.createEmpty(),
      destroy: () => {},
    };
  }
}

/** Options of a channel that is used for one dial. */
export function channelOptions(address: HostPort, limits: GrpcLimits): ChannelOptions {
  return {
    "grpc.default_authority": formatHostPort(address),
    "grpc.ssl_target_name_override": address.host,
    "grpc-node.flow_control_window": limits.windowBytes,
    "grpc.max_receive_message_length": limits.maxFrameBytes,
    "grpc.enable_retries": 0, // A retry would send frames twice.
    "grpc.enable_http_proxy": 0,
    "grpc.service_config_disable_resolution": 1,
    "grpc.use_local_subchannel_pool": 1, // Prevents two channels to one peer from sharing a connection.
    "grpc.enable_channelz": 0,
  };
}
