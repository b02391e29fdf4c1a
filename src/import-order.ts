import { defineConfig, type OxlintConfig, type OxlintOverride } from "oxlint";
import base from "../.oxlintrc.json" with { type: "json" };

/** Everything in `src`, highest first. Each folder imports only from the rows below its own. */
const FOLDERS = [
  ["cli"],
  ["controllers", "node-agent"],
  ["setup", "demo"],
  ["main.ts", "embedded-kubernetes", "certificates"],
  ["daemon"],
  ["kubernetes", "dns", "grpc", "http", "health", "xds"],
  ["problems", "history"],
  ["gossip", "resolve", "tracing"],
  ["store"],
  ["trust"],
  ["wire"],
  ["config"],
  ["runtime"],
  ["model"],
  ["text"],
];

/** Sub-folders, highest first. Each imports only from those after it, and never from files directly in its parent folder. */
const SUBFOLDERS: Readonly<Record<string, readonly string[]>> = {
  kubernetes: [
    "attached-service",
    "service-entry",
    "service-import",
    "failover-policy",
    "service-export",
    "leader-election",
    "restore",
    "endpoint-slice",
    "clusterset-member",
    "crd-removal",
    "reconcile",
    "local-cluster",
    "informer",
    "client",
    "objects",
  ],
  daemon: [
    "facts",
    "start",
    "history",
    "pipeline",
    "failed-addresses",
    "logging",
    "moves",
    "resolver",
    "process",
  ],
  dns: ["workers", "sockets", "respond", "table", "message"],
  http: ["page", "manual", "metrics", "status"],
  gossip: ["connections", "membership", "relays", "overlay", "logs", "session", "log-sync", "context"],
  resolve: [
    "moves",
    "report",
    "attach",
    "traffic",
    "outputs",
    "return",
    "table",
    "selection",
    "terms",
    "merge",
  ],
};

/**
 * Sub-folders whose type imports may ignore the order of `SUBFOLDERS`. In `gossip`, sessions, peers and logs call each other;
 * only `context` is independent of them.
 */
const MUTUAL_TYPE_IMPORTS = /^gossip\/(?!context$)/;

/** Sub-folders that have folders of their own, among which any import is allowed. */
const NESTED = ["resolve/report"];

/** Libraries that only some folders of the daemon may import. */
const LIBRARY_OWNERS = {
  "@bufbuild/protobuf": ["wire", "xds", "health"],
  "@grpc/grpc-js": ["grpc", "xds"],
  "@kubernetes/client-node": ["kubernetes"],
  "@opentelemetry": ["tracing"],
  dns2: ["dns"],
  fastify: ["http"],
  "prom-client": ["http"],
  undici: ["kubernetes"],
};

/** Folders without I/O. Time and random numbers are arguments there, so that simulations can be repeated exactly. */
const PURE_FOLDERS = ["gossip", "resolve", "store", "trust", "wire", "model"];
const IO_MODULES =
  "^(pino|node:(child_process|dgram|dns|fs|http|http2|https|net|os|process|timers|tls|worker_threads)(/.*)?)$";
const IMPURE_GLOBALS = [
  "crypto",
  "Date",
  "performance",
  "process",
  "queueMicrotask",
  "setImmediate",
  "setInterval",
  "setTimeout",
];

interface ForbiddenImport {
  /** Matched against the text between the quotes. */
  readonly regex: string;
  readonly message: string;
  readonly allowTypeImports?: boolean;
}

function forbiddenImports(folder: string): ForbiddenImport[] {
  const row = FOLDERS.findIndex((folders) => folders.includes(folder));
  const notBelow = FOLDERS.slice(0, row + 1).flat();
  const libraries = Object.entries(LIBRARY_OWNERS).flatMap(([name, owners]) =>
    owners.includes(folder) ? [] : name,
  );
  const forbidden = [
    {
      regex: `^(\\.\\./)+(${notBelow.filter((other) => other !== folder).join("|")})(/|$)`,
      message: `src/${folder} may import only from folders below it: see FOLDERS in src/import-order.ts.`,
    },
    {
      regex: `^(${libraries.join("|")})(/|$)`,
      message: "This folder may not import this library: see LIBRARY_OWNERS in src/import-order.ts.",
    },
  ];
  if (PURE_FOLDERS.includes(folder))
    forbidden.push({
      regex: IO_MODULES,
      message: `src/${folder} does no I/O: pass the data as an argument.`,
    });
  return forbidden;
}

/** Reports read where traffic goes from `resolve/traffic`, and must not work it out again. */
const REPORTS = /^(cli|http|history|problems|resolve\/(moves|report|forecast))(\/|$)/;
const NO_SELECTION: ForbiddenImport = {
  regex:
    "/(selection/(cluster-eligibility|endpoint-failures|plan|port-groups|tier-loads)|outputs/(endpoint-roles|plan-slices))",
  message: "A report reads routesOf in src/resolve/traffic, and does not judge clusters or endpoints itself.",
  allowTypeImports: true,
};
const NO_REPORTS: ForbiddenImport = {
  regex: "(^\\.\\.?/|/resolve/)(moves|report|forecast)/|^(\\.\\./)+(problems|history)/",
  message: "Code that decides where traffic goes may not import reports.",
};

function restrictImports(files: string, patterns: ForbiddenImport[]): OxlintOverride {
  const ofRole = REPORTS.test(files) ? [NO_SELECTION] : /^(health|resolve)\//.test(files) ? [NO_REPORTS] : [];
  return {
    files: [files],
    rules: { "no-restricted-imports": ["error", { patterns: [...patterns, ...ofRole] }] },
  };
}

function restrictFolder(folder: string): OxlintOverride[] {
  const forbidden = forbiddenImports(folder);
  const subfolders = SUBFOLDERS[folder] ?? [];
  return [
    restrictImports(`${folder}/**`, forbidden),
    ...subfolders.flatMap((subfolder, at) => {
      const notBelow = [...subfolders.slice(0, at).map((name) => `${name}/`), "[^/]+$"];
      const message = `src/${folder}/${subfolder} may import only from sub-folders after it: see SUBFOLDERS in src/import-order.ts.`;
      const allowTypeImports = MUTUAL_TYPE_IMPORTS.test(`${folder}/${subfolder}`);
      const restrict = (files: string, depth: number) =>
        restrictImports(`${folder}/${subfolder}/${files}`, [
          ...forbidden,
          { regex: `^(\\.\\./){${depth}}(${notBelow.join("|")})`, message, allowTypeImports },
        ]);
      return [restrict("**", 1), ...(NESTED.includes(`${folder}/${subfolder}`) ? [restrict("*/**", 2)] : [])];
    }),
  ];
}

function forbidDemo(files: string, folder: string): OxlintOverride {
  return restrictImports(files, [
    ...forbiddenImports(folder),
    { regex: "/(demo|embedded-kubernetes)/", message: "An installation must not depend on the demo." },
  ]);
}

const { $schema: _, ...rules } = base;

export default defineConfig({
  // TypeScript reads each `["error", options]` in the JSON file as a plain array, but OxlintConfig requires a pair.
  ...(rules as unknown as OxlintConfig),
  overrides: [
    ...FOLDERS.flat().flatMap(restrictFolder),
    // A forecast calls the resolver, so this sub-folder is above its parent.
    restrictImports("resolve/forecast/**", forbiddenImports("resolve")),
    restrictImports("cli/**", [
      ...forbiddenImports("cli"),
      { regex: "/embedded-kubernetes/", message: "A command must not depend on the demo's API server." },
    ]),
    forbidDemo("cli/{install,join}/**", "cli"),
    forbidDemo("controllers/**", "controllers"),
    forbidDemo("node-agent/**", "node-agent"),
    forbidDemo("setup/**", "setup"),
    {
      files: PURE_FOLDERS.map((folder) => `${folder}/**`),
      rules: {
        "no-restricted-globals": [
          "error",
          ...IMPURE_GLOBALS.map((name) => ({
            name,
            message: "This folder is pure: pass time, random numbers and settings as arguments.",
          })),
        ],
      },
    },
  ],
});
