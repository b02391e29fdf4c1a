/** A decoded reply. Records without a defined order are sorted, so that two replies can be compared. */
export interface Reply {
  readonly opcode: number;
  /** Response code, including the upper bits in the OPT record. */
  readonly rcode: string;
  readonly flags: Readonly<Record<Flag, boolean>>;
  /** Bytes of the question in hexadecimal. */
  readonly question: string;
  readonly answers: readonly string[];
  readonly authorities: readonly string[];
  /** Records of the additional section, without the OPT record. */
  readonly additionals: readonly string[];
  readonly opt: Opt | undefined;
  readonly sizeBytes: number;
}

export interface Opt {
  readonly version: number;
  readonly sizeBytes: number;
  readonly dnssecOk: boolean;
  readonly otherFlags: number;
  /** `<code>:<data>` in hexadecimal. */
  readonly options: readonly string[];
}

const FLAGS = { aa: 0x0400, tc: 0x0200, rd: 0x0100, ra: 0x0080, z: 0x0040, ad: 0x0020, cd: 0x0010 } as const;
export type Flag = keyof typeof FLAGS;
const RCODES = new Map([
  [0, "NOERROR"],
  [1, "FORMERR"],
  [2, "SERVFAIL"],
  [3, "NXDOMAIN"],
  [4, "NOTIMP"],
  [5, "REFUSED"],
  [9, "NOTAUTH"],
  [16, "BADVERS"],
]);

/** Result of a query: no reply, an invalid message, or a reply. */
export type Observed =
  | { readonly kind: "silence" }
  | { readonly kind: "garbage"; readonly why: string }
  | { readonly kind: "reply"; readonly reply: Reply };

export function observe(message: Buffer | undefined): Observed {
  if (message === undefined) return { kind: "silence" };
  try {
    return { kind: "reply", reply: readReply(message) };
  } catch (error) {
    return { kind: "garbage", why: `${String(error)} in ${message.toString("hex")}` };
  }
}

function readReply(message: Buffer): Reply {
  const bits = message.readUInt16BE(2);
  const counts = [4, 6, 8, 10].map((at) => message.readUInt16BE(at));
  let at = 12;
  for (let i = 0; i < counts[0]!; i += 1) at = readName(message, at).end + 4;
  const question = message.subarray(12, at).toString("hex");
  const sections = counts.slice(1).map((count) => {
    const records: RawRecord[] = [];
    for (let i = 0; i < count; i += 1) {
      const record = readRecord(message, at);
      records.push(record);
      at = record.end;
    }
    return records;
  });
  if (at !== message.length) throw new Error(`${message.length - at} bytes after the last record`);
  const [answers, authorities, additionals] = sections as [RawRecord[], RawRecord[], RawRecord[]];
  const opts = additionals.filter(({ type }) => type === TYPE_OPT);
  if (opts.length > 1) throw new Error("two OPT records");
  const [opt] = opts;
  const rcode = (bits & 0x0f) | (opt === undefined ? 0 : ((opt.ttl >>> 24) & 0xff) << 4);
  return {
    opcode: (bits >> 11) & 0x0f,
    rcode: RCODES.get(rcode) ?? String(rcode),
    flags: Object.fromEntries(
      Object.entries(FLAGS).map(([flag, bit]) => [flag, (bits & bit) !== 0]),
    ) as Reply["flags"],
    question,
    answers: texts(message, answers),
    authorities: texts(message, authorities),
    additionals: texts(
      message,
      additionals.filter(({ type }) => type !== TYPE_OPT),
    ),
    opt: opt && readOpt(message, opt),
    sizeBytes: message.length,
  };
}

const TYPE_SOA = 6;
const TYPE_SRV = 33;
const TYPE_OPT = 41;
/** Types whose data is a name. */
const NAME_TYPES = [2, 5, 12];

interface RawRecord {
  readonly owner: string;
  readonly type: number;
  readonly class: number;
  readonly ttl: number;
  readonly dataAt: number;
  readonly end: number;
}

function readRecord(message: Buffer, from: number): RawRecord {
  const { text, end: at } = readName(message, from);
  const dataAt = at + 10;
  return {
    owner: text,
    type: message.readUInt16BE(at),
    class: message.readUInt16BE(at + 2),
    ttl: message.readUInt32BE(at + 4),
    dataAt,
    end: dataAt + message.readUInt16BE(at + 8),
  };
}

/** Decodes a name to lower case, with dots in labels escaped as `\.`. */
function readName(message: Buffer, from: number): { readonly text: string; readonly end: number } {
  const labels: string[] = [];
  let end: number | undefined;
  let at = from;
  for (let hops = 0; hops < 128;) {
    const size = message.readUInt8(at);
    if (size === 0) return { text: labels.join("."), end: end ?? at + 1 };
    if (size >= 0xc0) {
      end ??= at + 2;
      at = message.readUInt16BE(at) & 0x3fff;
      hops += 1;
    } else {
      labels.push(
        message
          .toString("latin1", at + 1, at + 1 + size)
          .toLowerCase()
          .replaceAll(".", "\\."),
      );
      at += 1 + size;
    }
  }
  throw new Error("a loop of compression pointers");
}

function texts(message: Buffer, records: readonly RawRecord[]): string[] {
  return records.map((record) => recordText(message, record)).sort();
}

function recordText(message: Buffer, { owner, type, class: rclass, ttl, dataAt, end }: RawRecord): string {
  return `${owner} ${ttl} ${rclass} ${type} ${dataText(message, type, dataAt, end)}`;
}

function dataText(message: Buffer, type: number, at: number, end: number): string {
  if (NAME_TYPES.includes(type)) return readName(message, at).text;
  if (type === TYPE_SRV) {
    return `${message.toString("hex", at, at + 6)} ${readName(message, at + 6).text}`;
  }
  if (type === TYPE_SOA) {
    const primary = readName(message, at);
    const mailbox = readName(message, primary.end);
    return `${primary.text} ${mailbox.text} ${message.toString("hex", mailbox.end, end)}`;
  }
  return message.toString("hex", at, end);
}

function readOpt(message: Buffer, { class: sizeBytes, ttl, dataAt, end }: RawRecord): Opt {
  const options: string[] = [];
  for (let at = dataAt; at < end; at += 4 + message.readUInt16BE(at + 2)) {
    const dataEnd = at + 4 + message.readUInt16BE(at + 2);
    options.push(`${message.readUInt16BE(at)}:${message.toString("hex", at + 4, dataEnd)}`);
  }
  return {
    version: (ttl >>> 16) & 0xff,
    sizeBytes,
    dnssecOk: (ttl & 0x8000) !== 0,
    otherFlags: ttl & 0x7fff,
    options: options.sort(),
  };
}
