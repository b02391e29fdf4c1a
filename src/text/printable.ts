declare const printableBrand: unique symbol;

/** Text from another cluster or a client that is safe to display: printable ASCII without control characters. */
type PrintableText = string & { readonly [printableBrand]: true };

/** Replaces unsafe characters by "?" and shortens long texts. */
export function toPrintable(text: string, maxLength = 1_024): PrintableText {
  const cut = text.length > maxLength ? `${text.slice(0, maxLength)}...` : text;
  return cut.replace(/[^ -~]/gu, "?") as PrintableText;
}

/** Quotes and escapes a text, so that it cannot be confused with the message around it. */
export function quote(text: PrintableText): PrintableText {
  return JSON.stringify(text) as PrintableText;
}

/** Shortens a value that a message quotes. */
export function clip(text: string, maxLength = 80): string {
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

/** Shortens, quotes and escapes a value for a message. Unlike `JSON.stringify`, it escapes all {@link UNSAFE_CHARACTERS}. */
export function quoteValue(text: string, maxLength?: number): string {
  return escapeText(JSON.stringify(clip(text, maxLength)));
}

/** For example `a, b and 3 more`. */
export function listText(items: readonly string[], maxCount: number = 3): string {
  const moreCount = items.length - maxCount;
  return `${items.slice(0, maxCount).join(", ")}${moreCount > 0 ? ` and ${moreCount} more` : ""}`;
}

/** Characters that control a terminal, start a line, change the direction of text, or are invisible. */
export const UNSAFE_CHARACTERS = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Replaces unsafe characters, including line breaks, by escape sequences such as `\u001b`. */
export function escapeText(text: string): string {
  return text.replace(UNSAFE_CHARACTERS, (character) =>
    character
      .split("")
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join(""),
  );
}

/** Makes the message of a condition or an Event safe to display, and limits its length. Line breaks are kept. */
export function safeMessage(message: string, maxLength: number): string {
  return message
    .slice(0, maxLength)
    .split("\n")
    .map(escapeText)
    .join("\n")
    .slice(0, maxLength)
    .toWellFormed();
}
