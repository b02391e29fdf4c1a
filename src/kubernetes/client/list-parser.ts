interface ListLimits {
  readonly maxItemBytes: number;
  /** Maximum size of the list without its items. */
  readonly maxEnvelopeBytes: number;
}

/**
 * Parses `{…,"items":[…],…}` from a stream of bytes, each item as soon as it is complete. Parsing a whole page would block
 * the event loop, and need twice the memory.
 */
export class ListParser {
  readonly #limits: ListLimits;
  readonly #onItem: (item: unknown) => void;
  #position: "envelope" | "between items" | "item" = "envelope";
  #envelope: Buffer[] = [];
  #envelopeBytes = 0;
  /** The last bytes of the envelope (the list without its items), in which the parser looks for the key `items`. */
  #tail = "";
  /** The bytes of the current item that earlier chunks contained. */
  #item: Buffer[] = [];
  #itemBytes = 0;
  #depth = 0;
  #inString = false;
  #escaped = false;

  constructor(limits: ListLimits, onItem: (item: unknown) => void) {
    this.#limits = limits;
    this.#onItem = onItem;
  }

  /** @throws RangeError beyond a limit, SyntaxError for invalid JSON, and errors of `onItem` */
  push(chunk: Buffer): void {
    let from = 0;
    for (let at = this.#nextBracket(chunk, 0); at < chunk.length; at = this.#nextBracket(chunk, at + 1)) {
      from = isOpening(chunk[at]!) ? this.#open(chunk, from, at) : this.#close(chunk, from, at);
    }
    this.#keep(chunk.subarray(from));
  }

  /**
   * @returns the list without its items
   * @throws SyntaxError for an incomplete list
   */
  end(): unknown {
    return JSON.parse(Buffer.concat(this.#envelope, this.#envelopeBytes).toString());
  }

  /** @returns start of the bytes that are not stored yet */
  #open(chunk: Buffer, from: number, at: number): number {
    this.#depth += 1;
    if (this.#position === "between items") {
      this.#keep(chunk.subarray(from, at));
      this.#position = "item";
      return at;
    }
    if (this.#position === "item" || this.#depth !== ITEMS_DEPTH) return from;
    this.#keep(chunk.subarray(from, at + 1));
    if (/"items"\s*:\s*\[$/.test(this.#tail)) this.#position = "between items";
    return at + 1;
  }

  #close(chunk: Buffer, from: number, at: number): number {
    this.#depth -= 1;
    if (this.#position === "item" && this.#depth === ITEMS_DEPTH) {
      this.#keep(chunk.subarray(from, at + 1));
      this.#position = "between items";
      this.#finishItem();
      return at + 1;
    }
    if (this.#position === "between items") {
      this.#keep(chunk.subarray(from, at));
      this.#position = "envelope";
      return at;
    }
    return from;
  }

  #keep(part: Buffer): void {
    if (part.length === 0) return;
    if (this.#position === "item") {
      this.#itemBytes += part.length;
      if (this.#itemBytes > this.#limits.maxItemBytes) throw tooLarge("an item", this.#limits.maxItemBytes);
      this.#item.push(part);
    } else if (this.#position === "envelope") {
      this.#envelopeBytes += part.length;
      const most = this.#limits.maxEnvelopeBytes;
      if (this.#envelopeBytes > most) throw tooLarge("a list without its items", most);
      this.#envelope.push(part);
      this.#tail = (this.#tail + part.toString("latin1", Math.max(0, part.length - TAIL_BYTES))).slice(
        -TAIL_BYTES,
      );
    } else if (/[^\s,]/.test(part.toString("latin1"))) {
      throw new SyntaxError("an item of the list is not an object");
    }
  }

  #finishItem(): void {
    const parts = this.#item;
    const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts, this.#itemBytes);
    this.#item = [];
    this.#itemBytes = 0;
    this.#onItem(JSON.parse(bytes.toString()));
  }

  /** @returns index of the next bracket or brace outside of strings; the chunk's length if there is none */
  #nextBracket(chunk: Buffer, start: number): number {
    let inString = this.#inString;
    let escaped = this.#escaped;
    let at = start;
    for (; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      if (inString) {
        if (escaped) escaped = false;
        else if (byte === BACKSLASH) escaped = true;
        else if (byte === QUOTE) inString = false;
      } else if (byte === QUOTE) {
        inString = true;
      } else if (isOpening(byte) || isClosing(byte)) {
        break;
      }
    }
    this.#inString = inString;
    this.#escaped = escaped;
    return at;
  }
}

/** Nesting depth of the items: inside the braces of the list and the brackets of `items`. */
const ITEMS_DEPTH = 2;
/** Length of `#tail`. It has room for `"items" : [` with additional white space. */
const TAIL_BYTES = 64;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** `[` or `{` */
function isOpening(byte: number): boolean {
  return byte === 0x5b || byte === 0x7b;
}

/** `]` or `}` */
function isClosing(byte: number): boolean {
  return byte === 0x5d || byte === 0x7d;
}

function tooLarge(what: string, maxBytes: number): RangeError {
  return new RangeError(`${what} has more than ${maxBytes} bytes`);
}
