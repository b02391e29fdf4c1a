import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { messageOf } from "../model/errors.ts";

interface PemBlock {
  readonly label: string;
  readonly line: number;
  readonly body: string;
}

const MAX_CHARACTERS = 262_144;
/** A comment line, a BEGIN mark or an END mark. */
const MARK = /^[^\S\n]*#.*|-----(?<kind>BEGIN|END) (?<label>[^-\n]*)-----/gm;
const CERTIFICATE_LABELS: ReadonlySet<string> = new Set([
  "CERTIFICATE",
  "X509 CERTIFICATE",
  "TRUSTED CERTIFICATE", // OpenSSL's own format, with trust settings after the certificate.
]);
const PRIVATE_KEY = /PRIVATE KEY$/;
/** Blocks that are ignored. Any other unknown label is an error, because it may be misspelt. */
const OTHER_LABEL = /(^| )(PUBLIC KEY|PARAMETERS|CRL|CERTIFICATE REQUEST)$/;

/** @returns the certificates in the order of the file, or an error text to append to the file's name, such as "is empty" */
export function parseCertificates(text: string): readonly X509Certificate[] | string {
  const blocks = parseBlocks(text);
  if (typeof blocks === "string") return blocks;
  const certificates: X509Certificate[] = [];
  for (const block of blocks.filter(({ label }) => CERTIFICATE_LABELS.has(label))) {
    const certificate = attempt(() => new X509Certificate(normalize(block)));
    if (typeof certificate === "string")
      return `is damaged: ${place("certificate", certificates.length + 1, block)} ${damage(block, certificate)}`;
    certificates.push(certificate);
  }
  return certificates.length > 0
    ? certificates
    : without('certificate ("-----BEGIN CERTIFICATE-----")', text, blocks);
}

/** @returns the first private key of the file, or an error text to append to the file's name, such as "is empty" */
export function parsePrivateKey(text: string): KeyObject | string {
  const blocks = parseBlocks(text);
  if (typeof blocks === "string") return blocks;
  const block = blocks.find(({ label }) => PRIVATE_KEY.test(label));
  if (block === undefined) return without('private key ("-----BEGIN PRIVATE KEY-----")', text, blocks);
  if (block.label === "ENCRYPTED PRIVATE KEY" || /^Proc-Type:.*ENCRYPTED/m.test(block.body))
    return "is encrypted, and the daemon has no passphrase: decrypt it with openssl pkey -in FILE -out NEW_FILE";
  const key = attempt(() => createPrivateKey(normalize(block)));
  return typeof key === "string" ? `is damaged: the key in line ${block.line} ${damage(block, key)}` : key;
}

/** Splits a file into blocks. One incomplete block makes the whole file invalid, so that no CA is dropped silently. */
function parseBlocks(text: string): readonly PemBlock[] | string {
  if (text.length > MAX_CHARACTERS)
    return `must have at most ${MAX_CHARACTERS} characters: got ${text.length}`;
  const blocks: PemBlock[] = [];
  let open: { readonly label: string; readonly line: number; readonly bodyAt: number } | undefined;
  let line = 1;
  let countedTo = 0;
  const named = () =>
    place(open?.label ?? "", blocks.filter(({ label }) => label === open?.label).length + 1, open);
  for (const match of text.matchAll(MARK)) {
    const { kind, label = "" } = match.groups ?? {};
    if (kind === undefined) continue;
    line += text.slice(countedTo, match.index).split("\n").length - 1;
    countedTo = match.index;
    if (kind === "BEGIN") {
      if (open !== undefined) return `is damaged: ${named()} has no END line`;
      open = { label, line, bodyAt: match.index + match[0].length };
    } else if (open === undefined) {
      return `is damaged: ${label} that ends in line ${line} has no BEGIN line`;
    } else if (open.label !== label) {
      return `is damaged: ${named()} ends as ${label} in line ${line}`;
    } else {
      blocks.push({ label, line: open.line, body: text.slice(open.bodyAt, match.index) });
      open = undefined;
    }
  }
  if (open !== undefined) return `is damaged: ${named()} has no END line`;
  const unknown = blocks.find(({ label }) => !isKnown(label));
  return unknown === undefined
    ? blocks
    : `has a block of an unknown kind in line ${unknown.line}: ${JSON.stringify(unknown.label.slice(0, 40))}`;
}

function isKnown(label: string): boolean {
  return CERTIFICATE_LABELS.has(label) || PRIVATE_KEY.test(label) || OTHER_LABEL.test(label);
}

function place(what: string, number: number, block: { readonly line: number } | undefined): string {
  return `${what} ${number} (line ${block?.line})`;
}

/**
 * Restores the lines of 64 characters that OpenSSL needs. Templates indent or join lines, and environment variables may
 * contain `\n` as two characters.
 */
function normalize({ label, body }: PemBlock): string {
  const lines = body.replace(/\s|\\[rn]/g, "").match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

function attempt<T>(parse: () => T): T | string {
  try {
    return parse();
  } catch (cause) {
    return messageOf(cause);
  }
}

function damage({ line, body }: PemBlock, reason: string): string {
  const lines = body.split("\n");
  const at = lines.findIndex((each) => /[^A-Za-z0-9+/=\s]/.test(each));
  if (at >= 0) return `has a character in line ${line + at} that is not Base64`;
  return body.trim() === "" ? "is empty" : `is incomplete or was changed (${reason})`;
}

function without(wanted: string, text: string, blocks: readonly PemBlock[]): string {
  if (text.trim() === "") return "is empty";
  const labels = [...new Set(blocks.map(({ label }) => label))];
  if (labels.length > 0) return `has no ${wanted}: found only ${labels.join(", ")}`;
  return isBinary(text)
    ? `must be PEM text: found binary data, as in DER and PKCS #12 files; openssl can convert it`
    : `has no PEM ${wanted}`;
}

/** Detects DER that was read as UTF-8. A certificate starts with "0" (0x30) and an invalid byte. A short key has zero bytes. */
function isBinary(text: string): boolean {
  return text.startsWith("0\uFFFD") || text.includes("\0");
}
