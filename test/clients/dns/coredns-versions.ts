import { chmodSync, cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../cluster/commands.ts";
import { cached } from "../../cluster/programs/cache.ts";

/** Plugins that the blocks of deploy/dns use. */
const PLUGINS = ["bind", "cache", "errors", "forward", "loadbalance", "loop", "metrics", "reload", "rewrite"];
const BUILD_TIMEOUT_MS = 30 * 60_000;

/**
 * Builds a release of CoreDNS with the plugins of deploy/dns, in its own module and so with its own dependencies. The
 * program is cached.
 * @param version such as `1.13.1`
 * @returns path of the program
 */
export async function buildCoreDnsVersion(version: string): Promise<string> {
  const folder = await cached(`coredns-${version}-${PLUGINS.join("-")}`, async (into) => {
    console.log(`Building CoreDNS ${version}. This is done once.`);
    const environment = { ...process.env, CGO_ENABLED: "0", GOWORK: "off" };
    const go = (...args: readonly string[]) =>
      run("nice", ["go", ...args], { folder: into, environment, timeoutMs: BUILD_TIMEOUT_MS });
    const module = JSON.parse(
      await go("mod", "download", "-json", `github.com/coredns/coredns@v${version}`),
    ) as { Dir: string };
    const source = join(into, "source");
    cpSync(module.Dir, source, { recursive: true });
    chmodSync(source, 0o755); // Files of the module cache are read-only.
    mkdirSync(join(source, "causeway"));
    const imports = PLUGINS.map((plugin) => `import _ "github.com/coredns/coredns/plugin/${plugin}"`);
    const main = ["package main", 'import "github.com/coredns/coredns/coremain"', ...imports];
    writeFileSync(join(source, "causeway/main.go"), `${main.join("\n")}\nfunc main() { coremain.Run() }\n`);
    // Old releases of golang.org/x/net refer to functions that Go 1.23 and newer hide from them.
    const flags = ["-p", "2", "-trimpath", "-ldflags", "-s -w -checklinkname=0"];
    await go("build", "-C", "source", ...flags, "-o", join(into, "coredns"), "./causeway");
    await run("chmod", ["-R", "u+w", source]);
    rmSync(source, { recursive: true });
  });
  return join(folder, "coredns");
}
