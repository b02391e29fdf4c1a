import type { HostPort } from "../../model/network/host-port.ts";
import type { HandlerReport, HandlerSettings } from "../respond/query-handler.ts";
import type { UdpSocket } from "../sockets/ffi-socket.ts";
import type { TcpLimits } from "../sockets/tcp.ts";

/** Protocols that a thread serves. A `udp` thread has no event loop, so a separate `tcp` thread is needed. */
export type ThreadRole = "all" | "tcp" | "udp";

export interface ThreadSettings extends HandlerSettings {
  readonly role: ThreadRole;
  /** One int32. Any value but 0 stops the thread. */
  readonly stop: SharedArrayBuffer;
  readonly listen: readonly HostPort[];
  readonly hosts: readonly string[];
  /** Open sockets of a `udp` thread. The main thread closes them. */
  readonly sockets: readonly UdpSocket[];
  readonly limits: TcpLimits;
  /** Whether other threads with this role listen on the same addresses. */
  readonly isShared: boolean;
  /** Whether the thread first checks that no other process uses the addresses. With SO_REUSEPORT, `bind` may not detect it. */
  readonly isFirst: boolean;
}

export type FromThread =
  | HandlerReport
  /** The addresses of `listen` in the same order, with the actual ports. */
  | { readonly kind: "listening"; readonly addresses: readonly HostPort[] }
  | {
      readonly kind: "failed";
      /** Error code of the system, such as EADDRINUSE. */
      readonly code: string;
      readonly transport: "UDP" | "TCP";
      readonly address: HostPort;
    };

export type ToThread =
  | { readonly kind: "close"; readonly graceMs: number }
  | { readonly kind: "hosts"; readonly hosts: readonly string[] };
