import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { build, type Plugin } from "esbuild";
import { copyAssets, PROJECT } from "./project.ts";

const WORKERS = [
  "src/dns/workers/worker.ts",
  "src/dns/workers/worker-ffi.ts",
  "src/xds/worker.ts",
  "src/health/handshake/worker.ts",
];
/** The files that start as a process or a thread. */
const ENTRY_POINTS = {
  image: ["src/cli/image-main.ts", ...WORKERS],
  package: ["src/cli/main.ts", "src/main.ts", "src/demo/main.ts", "src/daemon/daemon.ts", ...WORKERS],
};
/**
 * Starts each file of the bundle. Bundled CommonJS libraries load the modules of Node.js with `require`.
 * The URL of the bundle's folder is derived from that of the file, which is in `src/` or `chunks/`.
 */
const BANNER = String.raw`const require = process.getBuiltinModule("module").createRequire(import.meta.url);
const BUNDLE_URL = /^(.*\/)(?:src|chunks)\//.exec(import.meta.url)[1];`;

/** Fastify and grpc-js load these only for features that Causeway does not use: schemas, `inject`, channelz and ORCA. */
const UNUSED_LIBRARIES = [
  "@fastify/ajv-compiler",
  "@fastify/fast-json-stringify-compiler",
  "light-my-request",
  "@grpc/proto-loader",
];

/**
 * Bundles the daemon and the commands with their libraries. V8 keeps the text of the code in memory, so it is minified. Names are
 * not shortened, so that stack traces stay readable.
 */
export async function writeBundle(into: string, target: keyof typeof ENTRY_POINTS): Promise<void> {
  const libraryFiles = new Set<string>();
  const { metafile } = await build({
    absWorkingDir: PROJECT,
    entryPoints: ENTRY_POINTS[target],
    outbase: ".",
    outdir: into,
    chunkNames: "chunks/[name]-[hash]",
    bundle: true,
    splitting: true,
    platform: "node",
    format: "esm",
    metafile: true,
    external: UNUSED_LIBRARIES,
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    legalComments: "external", // One character outside ASCII would double the memory of its whole file.
    banner: { js: BANNER },
    plugins: [keepFileUrls(libraryFiles)],
  });
  copyAssets(into);
  const notices = packageNotices([...Object.keys(metafile.inputs), ...libraryFiles]);
  for (const file of ["package.json", "LICENSE", ...libraryFiles, ...notices])
    cpSync(join(PROJECT, file), join(into, file));
}

/**
 * Gives each module the `import.meta` that it would have without bundling, so that it finds the files beside it.
 * @param libraryFiles receives the files that modules locate with `import.meta.resolve`
 */
function keepFileUrls(libraryFiles: Set<string>): Plugin {
  const literal = (file: string) => `(BUNDLE_URL + ${JSON.stringify(file)})`;
  const rewrite = (path: string) =>
    readFileSync(path, "utf8")
      // esbuild bundles the calls of `require` only if the module does not declare it.
      .replace("const require = createRequire(import.meta.url);", "")
      .replaceAll("import.meta.url", literal(relative(PROJECT, path).replace(/\.ts$/, ".js")))
      // esbuild gives a lazily imported CommonJS library only a default export, while Node.js also provides its named exports.
      .replaceAll(
        /(?<!typeof )\bimport\("(?!\.|node:)[^"]+"\)(?!\.[A-Z])/g,
        "$&.then((all) => ({ ...all.default, ...all }))",
      )
      .replaceAll(/import\.meta\.resolve\("([^".][^"]*)"\)/g, (_call, specifier: string) => {
        const file = relative(PROJECT, fileURLToPath(import.meta.resolve(specifier)));
        libraryFiles.add(file);
        return literal(file);
      });
  return {
    name: "keep-file-urls",
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = rewrite(path);
        const unsupported = /import\.meta\.\w+/.exec(contents);
        if (unsupported) throw new Error(`${path}: this use of ${unsupported[0]} cannot be bundled`);
        return { contents, loader: "ts" };
      }),
  };
}

/** Lists the licences of the packages that contain the files, and their `package.json`, by which vulnerability scanners find them. */
function packageNotices(files: readonly string[]): readonly string[] {
  const folders = new Set(files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  return [...folders].flatMap((folder) =>
    readdirSync(join(PROJECT, folder), { withFileTypes: true })
      .filter((entry) => entry.isFile() && /^(package\.json$|licen[cs]e|notice)/i.test(entry.name))
      .map(({ name }) => join(folder, name)),
  );
}
