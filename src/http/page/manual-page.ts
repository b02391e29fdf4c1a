import { basename } from "node:path";
import { Marked, type RendererObject } from "marked";
import { listDocuments, readDocumentPage } from "../manual/documents.ts";
import { htmlFile, type PageFile } from "./page-files.ts";

const COMMENT_LINE = /^<!--.*-->$/gm;
/** Without these rules, the parser treats HTML as text. */
const NO_HTML = { html: () => undefined, tag: () => undefined };

/** @returns undefined unless the path is that of a runbook or of a page of the manual */
export async function renderManualPage(path: string): Promise<PageFile | undefined> {
  const markdown = await readDocumentPage(path);
  if (markdown === undefined) return undefined;
  const root = "../".repeat(path.split("/").length);
  return htmlFile(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${basename(path, ".md")} · Causeway</title>
<link rel="icon" href="${root}page/icon.svg">
<link rel="stylesheet" href="${root}page/base.css">
<link rel="stylesheet" href="${root}page/manual.css">
<main>${renderMarkdown(markdown, path, await listDocuments())}</main>
</html>`);
}

/** Only the pages are served. So a link to another file becomes that file's path, and a picture becomes its description. */
export function renderMarkdown(markdown: string, path: string, pages: readonly string[]): string {
  const renderer: RendererObject = {
    heading({ tokens, depth, text }) {
      return `<h${depth} id="${anchorOf(text)}">${this.parser.parseInline(tokens)}</h${depth}>\n`;
    },
    link({ href, tokens }) {
      const target = URL.parse(href, `file:///${path}`);
      const file = target?.protocol === "file:" ? target.pathname.slice(1) : href;
      if (target?.protocol === "https:" || pages.includes(file)) return false;
      return `${this.parser.parseInline(tokens)} (${this.codespan({ type: "codespan", raw: file, text: file })})`;
    },
    image({ tokens }) {
      return `<em>Picture: ${this.parser.parseInline(tokens)}</em>`;
    },
  };
  return new Marked({ renderer, tokenizer: NO_HTML }).parse(markdown.replace(COMMENT_LINE, ""), {
    async: false,
  });
}

/** The anchor that GitHub gives to a heading. The links of the manual use these. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-");
}
