/**
 * Images that take the place of apache/kafka and mongo on the nodes. They have the real programs at the paths of the official images,
 * and the command `client`, which members.ts describes.
 */
import { hash } from "node:crypto";
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../commands.ts";
import { addImage } from "../harness/images.ts";
import { findPackages } from "../harness/real-nodes/machine.ts";
import { copyLibraries, copyWithLibraries } from "../harness/real-nodes/system-images.ts";
import { log } from "../log.ts";
import { cached } from "../programs/cache.ts";
import { installFromConda } from "../programs/conda.ts";

const SOURCES = join(import.meta.dirname, "programs");
const SLOW = { timeoutMs: 900_000 };
const TOOLS = ["bash", "cat", "dd", "dig", "grep", "install", "sh", "timeout", "tr"];

const MONGODB_VERSION = "8.3.7";
const MONGOSH_VERSION = "2.12.0";

const COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";
const JAVA_MODULES = "java.se,jdk.management,jdk.unsupported";
/** These options save CPU time and memory, because all clusters share one machine. */
const JAVA_OPTIONS = [
  "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx384m",
  "-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote",
].join(" ");
const JAVA = `/opt/java/bin/java ${JAVA_OPTIONS} -cp '/opt/kafka/libs/*:/opt/client'`;
const JAVA_TOOL = `${JAVA} -Dorg.slf4j.simpleLogger.defaultLogLevel=error`;

/** @param folder the folder with the images of the nodes */
export async function addKafkaImage(folder: string): Promise<void> {
  const programs = await installKafka();
  const layer = await writeLayer(join(folder, "kafka"), {
    // Maven Central lacks Kafka's scripts, which start these classes.
    "/opt/kafka/bin/kafka-server-start.sh": `${JAVA} $KAFKA_OPTS kafka.Kafka`,
    "/opt/kafka/bin/kafka-storage.sh": `${JAVA_TOOL} kafka.tools.StorageTool`,
    "/opt/kafka/bin/kafka-topics.sh": `${JAVA_TOOL} org.apache.kafka.tools.TopicCommand`,
    "/bin/client": `${JAVA_TOOL} KafkaClient`,
  });
  await copyLibraries(
    layer,
    globSync(`${programs}/opt/java/lib/{server/libjvm,libzip}.so`),
    await findPackages(),
  );
  addImage(folder, "kafka", {
    Layers: [layer, programs],
    User: "1000:1000",
    Env: ["PATH=/bin"],
    Entrypoint: [],
  });
}

async function installKafka(): Promise<string> {
  const [pom, client] = [join(SOURCES, "pom.xml"), join(SOURCES, "KafkaClient.java")];
  const sources = [pom, client].map((file) => readFileSync(file, "utf8"));
  const key = hash("sha256", [...sources, JAVA_MODULES, await run("javac", ["--version"])].join());
  return cached(`kafka-${key.slice(0, 16)}`, async (into) => {
    log("Installing Kafka from Maven Central. This is done once.");
    const libraries = `${into}/opt/kafka/libs`;
    cpSync(pom, `${into}/pom.xml`); // Maven writes beside this file.
    await run("mvn", ["-B", "-q", COPY_DEPENDENCIES, `-DoutputDirectory=${libraries}`], {
      ...SLOW,
      folder: into,
    });
    await run(
      "javac",
      ["--release", "25", "-proc:none", "-cp", `${libraries}/*`, "-d", `${into}/opt/client`, client],
      SLOW,
    );
    await run("jlink", ["--add-modules", JAVA_MODULES, "--output", `${into}/opt/java`], SLOW);
    await run(`${into}/opt/java/bin/java`, ["-Xshare:dump"], SLOW);
  });
}

/** @param folder the folder with the images of the nodes */
export async function addMongoImage(folder: string): Promise<void> {
  const mongod = join(await installFromConda("mongodb", MONGODB_VERSION), "mongod");
  const layer = await writeLayer(
    join(folder, "mongo"),
    {
      "/bin/mongod": mongod,
      "/bin/mongosh": "node --no-warnings /opt/node_modules/mongosh/bin/mongosh.js",
      "/bin/client": "node --no-warnings /opt/client.mts",
    },
    [
      [mongod, mongod], // It finds its libraries by its own path.
      [process.execPath, "/bin/node"],
    ],
  );
  cpSync(join(SOURCES, "mongodb-client-process.ts"), join(layer, "opt/client.mts"));
  writeFileSync(join(layer, "etc/passwd"), "mongodb:x:999:999::/data/db:/bin/sh\n");
  writeFileSync(join(layer, "etc/mongosh.conf"), 'mongosh: {forceDisableTelemetry: true, updateURL: ""}\n');
  const Layers = [layer, await installMongosh()];
  addImage(folder, "mongo", { Layers, User: "0:0", Env: ["PATH=/bin", "HOME=/data/db"], Entrypoint: [] });
}

/** The shell depends on the driver for Node.js. */
function installMongosh(): Promise<string> {
  return cached(`mongosh-${MONGOSH_VERSION}`, async (into) => {
    log("Installing mongosh from npm. This is done once.");
    const flags = ["--ignore-scripts", "--no-audit", "--no-fund", `--prefix=${into}/opt`];
    await run("npm", ["install", ...flags, `mongosh@${MONGOSH_VERSION}`], SLOW);
  });
}

/**
 * Writes a layer with this machine's shell and tools.
 * @param scripts the command that each script runs, by its path in the image
 * @param programs more programs of this machine, each with its path in the image
 */
async function writeLayer(
  layer: string,
  scripts: Readonly<Record<string, string>>,
  programs: readonly (readonly [string, string])[] = [],
): Promise<string> {
  const files = [...TOOLS.map((name) => [`/usr/bin/${name}`, `/bin/${name}`] as const), ...programs];
  await copyWithLibraries(layer, files, await findPackages());
  mkdirSync(join(layer, "etc"), { recursive: true });
  cpSync("/etc/ld.so.cache", join(layer, "etc/ld.so.cache")); // A library may be outside the default folders.
  writeFileSync(join(layer, "etc/hosts"), "127.0.0.1 localhost\n"); // The stand-in for the kubelet writes none.
  for (const [path, command] of Object.entries(scripts)) {
    mkdirSync(dirname(join(layer, path)), { recursive: true });
    writeFileSync(join(layer, path), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  }
  return layer;
}
