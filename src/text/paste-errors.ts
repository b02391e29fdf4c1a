/** Finds what a web page or a chat adds to YAML that is copied from it. The errors of the parser do not name these causes. */

/** Returns how to correct a line, if it has such an error. */
export function pasteAdvice(line: string): string | undefined {
  if (/^\s*```/.test(line))
    return "remove this line: it is Markdown from the page that the text was copied from";
  const [beforeComment = ""] = line.split(/(?:^| )#/, 1);
  return beforeComment.includes("\u00A0")
    ? "it has a no-break space: replace it by a normal space"
    : undefined;
}

/** Describes the first such error of a text. The line is not quoted, because it may have a secret. */
export function findPasteError(text: string): string | undefined {
  for (const [at, line] of text.split("\n").entries()) {
    const advice = pasteAdvice(line);
    if (advice !== undefined) return `line ${at + 1}: ${advice}`;
  }
  return undefined;
}
