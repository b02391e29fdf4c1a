import { hash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { extname } from "node:path";

export interface PageFile {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

const FOLDER = new URL("./browser/", import.meta.url);

const CONTENT_TYPES: ReadonlyMap<string, string> = new Map([
  [".html", "text/html"],
  [".css", "text/css"],
  [".js", "text/javascript"],
  [".svg", "image/svg+xml"],
]);

/** @returns undefined if the page has no file of this name */
export async function readPageFile(name: string, folder = FOLDER): Promise<PageFile | undefined> {
  const type = CONTENT_TYPES.get(extname(name));
  const url = await locate(name, folder);
  if (type === undefined || url === undefined) return undefined;
  const body = await readFile(url, "utf8");
  return type === "text/html"
    ? htmlFile(body)
    : { body, headers: { "content-type": `${type}; charset=utf-8` } };
}

export function htmlFile(body: string): PageFile {
  return {
    body,
    headers: {
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": securityPolicyOf(body),
    },
  };
}

async function locate(name: string, folder: URL): Promise<URL | undefined> {
  if (name === "preact.js") return new URL(import.meta.resolve("preact"));
  if (name === "preact-hooks.js") return new URL(import.meta.resolve("preact/hooks"));
  return (await readdir(folder)).includes(name) ? new URL(name, folder) : undefined;
}

/**
 * Builds the Content-Security-Policy. The import map is the only inline script, and no script may parse strings as HTML.
 * A document without an import map may run no script.
 */
function securityPolicyOf(html: string): string {
  const importMap = /<script type="importmap">(.*?)<\/script>/.exec(html)?.[1];
  return [
    "default-src 'none'",
    `script-src ${importMap === undefined ? "'none'" : `'self' 'sha256-${hash("sha256", importMap, "base64")}'`}`,
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");
}
