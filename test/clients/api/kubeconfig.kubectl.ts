import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connectKubernetes } from "../../../src/kubernetes/client/client.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { silentLog } from "../../support/silent-log.ts";
import { useKubectl } from "../cluster.ts";

const directory = mkdtempSync(join(tmpdir(), "causeway-kubeconfig-"));
after(() => rmSync(directory, { recursive: true }));

const kubectl = await useKubectl();

interface Login {
  readonly server: string;
  readonly ca: string;
  readonly token: string;
}

async function login(): Promise<Login> {
  const config = fields(JSON.parse(await kubectl.ok("config view --raw -o json")));
  const cluster = fields(fields(items(config.clusters)[0]).cluster);
  const user = fields(fields(items(config.users)[0]).user);
  const ca = text(cluster["certificate-authority-data"]);
  return { server: text(cluster.server), ca, token: text(user.token) };
}

function write(name: string, content: string): string {
  const path = join(directory, name);
  writeFileSync(path, content, { mode: 0o700 });
  return path;
}

function plugin(name: string, token: string): string {
  return write(
    name,
    `#!/bin/sh
printf '%s' "$KUBERNETES_EXEC_INFO" > "${directory}/info"
echo '{"kind":"ExecCredential","apiVersion":"client.authentication.k8s.io/v1","status":{"token":"${token}"}}'
`,
  );
}

const exec = { apiVersion: "client.authentication.k8s.io/v1", interactiveMode: "Never" };

/** Each case returns the user of a kubeconfig, and additional fields of its cluster. */
const CONFIGS: readonly {
  readonly title: string;
  readonly user: (login: Login) => object;
  readonly cluster?: (login: Login) => object;
  readonly files?: (file: string) => string;
}[] = [
  { title: "a token", user: ({ token }) => ({ token }) },
  { title: "a wrong token", user: () => ({ token: "wrong" }) },
  {
    title: "a token file next to the kubeconfig, which has precedence over a token",
    user: ({ token }) => {
      write("token", `${token}\n`);
      return { token: "wrong", tokenFile: "token" };
    },
  },
  {
    title: "a token, which has precedence over an exec plugin",
    user: ({ token }) => ({ token, exec: { ...exec, command: plugin("never-run", "wrong") } }),
  },
  {
    title: "an exec plugin next to the kubeconfig",
    user: ({ token }) => {
      plugin("login", token);
      return { exec: { ...exec, command: "./login" } };
    },
  },
  {
    title: "an exec plugin that receives information about the cluster",
    user: ({ token }) => ({ exec: { ...exec, command: plugin("login", token), provideClusterInfo: true } }),
    cluster: () => ({
      "tls-server-name": "127.0.0.1",
      extensions: [{ name: "client.authentication.k8s.io/exec", extension: { audience: "east" } }],
    }),
  },
  {
    title: "an exec plugin that fails",
    user: () => ({ exec: { ...exec, command: write("failing", "#!/bin/sh\nexit 3\n"), installHint: "x" } }),
  },
  {
    title: "a CA file next to the kubeconfig",
    user: ({ token }) => ({ token }),
    cluster: ({ ca }) => {
      write("ca.crt", Buffer.from(ca, "base64").toString());
      return { "certificate-authority-data": undefined, "certificate-authority": "ca.crt" };
    },
  },
  {
    title: "no CA",
    user: ({ token }) => ({ token }),
    cluster: () => ({ "certificate-authority-data": undefined }),
  },
  {
    title: "no CA and insecure-skip-tls-verify",
    user: ({ token }) => ({ token }),
    cluster: () => ({ "certificate-authority-data": undefined, "insecure-skip-tls-verify": true }),
  },
  {
    title: "a tls-server-name that the server does not have",
    user: ({ token }) => ({ token }),
    cluster: () => ({ "tls-server-name": "api.west" }),
  },
  {
    title: "missing files around it in KUBECONFIG",
    user: ({ token }) => ({ token }),
    files: (file) => `${directory}/none:${file}:${directory}/none2`,
  },
  {
    title: "a second file in KUBECONFIG with the same names",
    user: ({ token }) => ({ token }),
    files: (file) =>
      `${file}:${write("second", readFileSync(file, "utf8").replaceAll('"token":"', '"token":"not-'))}`,
  },
  {
    title: "a first file in KUBECONFIG with the same names",
    user: ({ token }) => ({ token }),
    files: (file) =>
      `${write("first", readFileSync(file, "utf8").replaceAll('"token":"', '"token":"not-'))}:${file}`,
  },
  {
    title: "groups without a user to impersonate",
    user: ({ token }) => ({ token, "as-groups": ["admins"] }),
  },
];

/** @returns whether the request succeeded, and the input of the exec plugin, if one ran */
async function attempt(request: () => Promise<boolean>) {
  write("info", "{}");
  const isAllowed = await request();
  const info: unknown = JSON.parse(readFileSync(join(directory, "info"), "utf8"));
  return { isAllowed, info };
}

async function requestAsDaemon(KUBECONFIG: string): Promise<boolean> {
  try {
    const environment = { KUBECONFIG };
    await using client = await connectKubernetes({ environment, clock: systemClock, log: silentLog });
    return (await client.request({ method: "GET", path: "/api/v1/namespaces/default" })).status === 200;
  } catch {
    return false;
  }
}

for (const { title, user, cluster, files } of CONFIGS) {
  test(`a kubeconfig with ${title} means the same to the daemon and to kubectl`, async () => {
    const found = await login();
    const file = write(
      "kubeconfig",
      JSON.stringify({
        "current-context": "x",
        clusters: [
          {
            name: "c",
            cluster: {
              server: found.server,
              "certificate-authority-data": found.ca,
              ...cluster?.(found),
            },
          },
        ],
        users: [{ name: "u", user: user(found) }],
        contexts: [{ name: "x", context: { cluster: "c", user: "u", namespace: "shop" } }],
      }),
    );
    const KUBECONFIG = files?.(file) ?? file;
    const byKubectl = await attempt(async () => {
      const { code } = await kubectl.run("get namespace default", [], { environment: { KUBECONFIG } });
      return code === 0;
    });
    assert.deepEqual(await attempt(() => requestAsDaemon(KUBECONFIG)), byKubectl);
  });
}
