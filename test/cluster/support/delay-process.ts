/**
 * Delays the packets that iptables sends to NFQUEUE 0 of its network namespace, because not every kernel has netem.
 * Usage: node delay-process.ts MS. It prints a line when it is ready.
 * @see linux include/uapi/linux/netfilter/nfnetlink_queue.h
 */
import { dlopen, getRawPointer } from "node:ffi";

const [AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER, MSG_DONTWAIT] = [16, 3, 12, 0x40];
const [PACKET, VERDICT, CONFIG] = [0x300, 0x301, 0x302];
const HEADER_BYTES = 20;
const delayMs = Number(process.argv[2]);

const transfer = { arguments: ["i32", "pointer", "u64", "i32"], return: "i64" } as const;
const libc = dlopen(null, {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  send: transfer,
  recv: transfer,
}).functions;
const fd = libc.socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER);
const buffer = Buffer.alloc(65_536);
const pointer = getRawPointer(buffer.buffer);

/** Sends a request with one attribute of up to eight bytes. */
function send(type: number, attribute: number, value: readonly number[]): void {
  const size = HEADER_BYTES + 12;
  buffer.fill(0, 0, size).writeUInt32LE(size, 0);
  buffer.writeUInt16LE(type, 4);
  buffer.writeUInt16LE(1, 6); // NLM_F_REQUEST
  buffer.writeUInt16LE(4 + value.length, HEADER_BYTES);
  buffer.writeUInt16LE(attribute, HEADER_BYTES + 2);
  buffer.set(value, HEADER_BYTES + 4);
  libc.send(fd, pointer, BigInt(size), 0);
}

send(CONFIG, 1, [1, 0, 0, 0]); // Binds the queue.
send(CONFIG, 2, [0, 0, 0, 0, 1]); // Asks only for the ids of the packets.
setInterval(() => {
  while (libc.recv(fd, pointer, BigInt(buffer.length), MSG_DONTWAIT) > 0) {
    if (buffer.readUInt16LE(4) !== PACKET) continue;
    const id = [...buffer.subarray(HEADER_BYTES + 4, HEADER_BYTES + 8)];
    setTimeout(() => send(VERDICT, 2, [0, 0, 0, 1, ...id]), delayMs); // NF_ACCEPT
  }
}, 5);
console.log("ready");
