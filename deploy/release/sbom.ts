import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";
import manifest from "../../package.json" with { type: "json" };
import lock from "../../package-lock.json" with { type: "json" };
import { ARCHITECTURES, type Architecture, DEBIAN_STATUS } from "./base-layer.ts";
import { lockedNode } from "./node-binary.ts";
import { runTool } from "./project.ts";

interface Component {
  readonly "bom-ref": string;
  readonly type: "application" | "library" | "operating-system";
  readonly name: string;
  readonly version: string;
  readonly purl?: string;
  readonly cpe?: string;
  readonly properties?: readonly { readonly name: string; readonly value: string }[];
}

/** This interface has the fields of a CycloneDX document that the release changes. */
export interface Sbom {
  readonly components: readonly Component[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

export interface BaseLayer {
  readonly architecture: Architecture;
  /** Folder with the files of the layer. */
  readonly root: string;
}

/** Lists all npm packages that Causeway needs at run time, and the content of the base layers: Debian, its packages and Node.js. */
export async function createSbom(layers: readonly BaseLayer[]): Promise<Sbom> {
  const npm = await listNpmPackages();
  const system = systemComponent(layers[0]!.root);
  const packages = layers.flatMap(({ root }) => debianComponents(root, system));
  const nodeVersions = new Set(
    layers.map(({ architecture }) => lockedNode(ARCHITECTURES[architecture].nodePlatform).version),
  );
  return {
    ...npm,
    components: [...npm.components, system, ...packages, ...[...nodeVersions].map(nodeComponent)],
    dependencies: [
      ...npm.dependencies,
      { ref: system["bom-ref"], dependsOn: packages.map((each) => each["bom-ref"]) },
    ],
  };
}

/** `npm sbom --omit=dev` also omits packages that both Causeway and a development tool need, so npm gets a project without the tools. */
async function listNpmPackages(): Promise<Sbom> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "causeway-sbom-"));
  const folder = join(scratch.path, manifest.name); // npm names the project after its folder.
  const root = { ...manifest, devDependencies: {} };
  const packages = Object.fromEntries(Object.entries(lock.packages).filter(([, entry]) => !("dev" in entry)));
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), JSON.stringify(root));
  writeFileSync(
    join(folder, "package-lock.json"),
    JSON.stringify({ ...lock, packages: { ...packages, "": root } }),
  );
  const options = ["--package-lock-only", "--sbom-format=cyclonedx", "--sbom-type=application"];
  return JSON.parse(await runTool("npm", ["sbom", ...options], folder)) as Sbom;
}

/** Trivy and Grype skip all system packages of an SBOM without this component. */
function systemComponent(root: string): Component {
  const text = readFileSync(join(root, "usr/lib/os-release"), "utf8");
  const { ID: name, VERSION_ID: version } = parseEnv(text);
  if (name === undefined || version === undefined)
    throw new Error(
      `The SBOM needs a stable release of Debian, with ID and VERSION_ID in os-release: got\n${text}`,
    );
  return { "bom-ref": `${name}-${version}`, type: "operating-system", name, version };
}

/** Debian files its advisories under the source package, such as `glibc` for `libc6`. Grype reads it from `upstream`, Trivy from a property. */
function debianComponents(root: string, system: Component): readonly Component[] {
  return readdirSync(join(root, DEBIAN_STATUS)).map((file) => {
    const control = readFileSync(join(root, DEBIAN_STATUS, file), "utf8");
    const field = (key: string) => new RegExp(`^${key}: (\\S+)`, "m").exec(control)?.[1] ?? "";
    const [name, version] = [field("Package"), field("Version")];
    const source = field("Source") || name;
    const qualifiers = new URLSearchParams({
      arch: field("Architecture"),
      distro: `${system.name}-${system.version}`,
      upstream: source,
    });
    const purl = `pkg:deb/${system.name}/${encodeURIComponent(name)}@${encodeURIComponent(version)}?${qualifiers.toString()}`;
    const properties = [{ name: "aquasecurity:trivy:SrcName", value: source }];
    return { "bom-ref": purl, type: "library", name, version, purl, properties };
  });
}

/** Advisories for Node.js name its CPE, not the npm packages that contain the binary. */
function nodeComponent(version: string): Component {
  const purl = `pkg:generic/node@${version}`;
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  return { "bom-ref": purl, type: "application", name: "node", version, purl, cpe };
}
