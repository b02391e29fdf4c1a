/**
 * What real nodes expect outside of their cluster: a registry with the images of images.ts, and a name server that knows no name.
 * It runs in the network namespace of the bridge.
 *
 * Usage: node upstream-process.ts IMAGES
 */
import { createHash, hash } from "node:crypto";
import { createSocket } from "node:dgram";
import {
  createReadStream,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { HOST_ARCHITECTURE } from "../../../../deploy/release/base-layer.ts";
import { writeTar } from "../../../../deploy/release/image.ts";
import { OTHER_IMAGES, REGISTRY, type UnpackedImage } from "../images.ts";
import { UPSTREAM_ADDRESS } from "../topology.ts";

const OCI = "application/vnd.oci.image";
const MANIFEST = `${OCI}.manifest.v1+json`;
/** The flags of a DNS response with the code NXDOMAIN. */
const NXDOMAIN_FLAGS = 0x8183;
const LARGE_CHUNKS = { highWaterMark: 4 * 1024 * 1024 };

const images = process.argv[2]!;
/** Two sites have a registry each. */
const blobs = join(images, `blobs-${process.pid}`);
const layersByFolder = new Map<string, Promise<Descriptor>>();

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

function addDocument(mediaType: string, document: object): Descriptor {
  const text = JSON.stringify(document);
  const digest = `sha256:${hash("sha256", text)}`;
  if (!existsSync(join(blobs, digest))) writeFileSync(join(blobs, digest), text);
  return { mediaType, digest, size: Buffer.byteLength(text) };
}

async function addLayer(folder: string): Promise<Descriptor> {
  const file = join(blobs, hash("sha256", folder));
  await writeTar(folder, file);
  const sum = createHash("sha256");
  await pipeline(createReadStream(file, LARGE_CHUNKS), sum);
  const digest = `sha256:${sum.digest("hex")}`;
  const { size } = statSync(file);
  renameSync(file, join(blobs, digest));
  return { mediaType: `${OCI}.layer.v1.tar`, digest, size };
}

/** @returns the digest of the image's manifest, or undefined if there is no such image */
async function findManifest(registry: string | null, name: string, tag: string): Promise<string | undefined> {
  const names = [`${name}:${tag}`, name, ...(registry === REGISTRY ? [] : [OTHER_IMAGES])];
  const file = names.map((each) => join(images, `${each}.json`)).find(existsSync);
  if (file === undefined) return undefined;
  const { Layers, ...settings } = JSON.parse(readFileSync(file, "utf8")) as UnpackedImage;
  const layers = await Promise.all(
    Layers.map((folder) => layersByFolder.getOrInsertComputed(folder, addLayer)),
  );
  const config = addDocument(`${OCI}.config.v1+json`, {
    architecture: HOST_ARCHITECTURE,
    os: "linux",
    config: settings,
    rootfs: { type: "layers", diff_ids: layers.map(({ digest }) => digest) },
  });
  return addDocument(MANIFEST, { schemaVersion: 2, mediaType: MANIFEST, config, layers }).digest;
}

/** Finds the digest for `/v2/NAME/manifests/TAG`, or for a path that ends with a digest. containerd sends the registry as `ns`. */
async function findDigest({ pathname, searchParams }: URL): Promise<string | undefined> {
  const reference = basename(pathname);
  if (reference.startsWith("sha256:")) return reference;
  return findManifest(searchParams.get("ns"), basename(join(pathname, "../..")), reference);
}

mkdirSync(blobs);
createServer((request, response) => {
  void findDigest(new URL(request.url ?? "", "http://registry")).then((digest) => {
    if (digest === undefined || !existsSync(join(blobs, digest))) return response.writeHead(404).end();
    const file = join(blobs, digest);
    const headers = {
      "content-type": MANIFEST,
      "content-length": statSync(file).size,
      "docker-content-digest": digest,
    };
    return createReadStream(file, LARGE_CHUNKS).pipe(response.writeHead(200, headers));
  });
}).listen(80, UPSTREAM_ADDRESS);

const nameServer = createSocket("udp4", (query, { port, address }) => {
  query.writeUInt16BE(NXDOMAIN_FLAGS, 2);
  nameServer.send(query, port, address);
}).bind(53, UPSTREAM_ADDRESS);
