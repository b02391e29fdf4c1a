import { type PageFile, readPageFile } from "../../http/page/page-files.ts";

/** What the page of a simulated client needs to know about the demo. */
export interface PageSetup {
  /** The cluster in which the client runs. */
  readonly cluster: string;
  readonly clusters: readonly string[];
  /** The DNS name to which the page sends its requests. */
  readonly name: string;
  /** The folder with a file for each cluster that has power. */
  readonly powerFolder: string;
  readonly statusUrl: string;
}

const FOLDER = new URL("./browser/", import.meta.url);
/** The URL of a file is its path below `src/`, so that this page can import the elements of the status page. */
const FILE_PATH = /^\/(demo|http)\/page\/browser\/([\w.-]+)$/;

/** @returns undefined if the path is no part of the page */
export async function readClientPage(path: string, setup: PageSetup): Promise<PageFile | undefined> {
  if (path === "/") return readPageFile("index.html", FOLDER);
  if (path === "/setup.json")
    return { headers: { "content-type": "application/json" }, body: JSON.stringify(setup) };
  const [, page, name] = FILE_PATH.exec(path) ?? [];
  if (name === undefined) return undefined;
  return page === "demo" ? readPageFile(name, FOLDER) : readPageFile(name);
}
