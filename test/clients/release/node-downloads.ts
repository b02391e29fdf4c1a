import { hash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after } from "node:test";

/** A mock of nodejs.org/dist on loopback. */
export interface MockDownloads {
  readonly url: string;
  /** Content by path, such as `/v26.0.0/SHASUMS256.txt`. */
  readonly files: Map<string, Buffer | string>;
  /** Adds an archive, and its line in SHASUMS256.txt. */
  addArchive(version: string, platform: string, archive: Buffer): void;
}

/** The server stops after the current test. */
export async function serveNodeDownloads(): Promise<MockDownloads> {
  const files = new Map<string, Buffer | string>();
  const server = createServer(({ url = "" }, response) => {
    response.writeHead(files.has(url) ? 200 : 404).end(files.get(url));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  after(() => server.close());
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    files,
    addArchive(version, platform, archive) {
      const [name, checksums] = [`node-v${version}-${platform}.tar.gz`, `/v${version}/SHASUMS256.txt`];
      files.set(`/v${version}/${name}`, archive);
      files.set(checksums, `${String(files.get(checksums) ?? "")}${hash("sha256", archive)}  ${name}\n`);
    },
  };
}
