/**
 * A client of deploy/examples/etcd/statefulset.yaml that knows only the members' names in `cluster.local`. Each request looks
 * a name up, and verifies the member's certificate on a new connection.
 *
 * Usage: node etcd-client-process.ts TLS_FOLDER write ID FILE | keys | members
 */
import { appendFileSync, readFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";

/** One line of the file. */
export interface Write {
  readonly key: string;
  readonly startedMs: number;
  /** The address of the member that has confirmed it. Absent if all three have failed. */
  readonly address?: string;
  readonly errors: readonly string[];
}

const MEMBERS = [0, 1, 2].map((ordinal) => `etcd-${ordinal}.etcd.db.svc.cluster.local`);
const INTERVAL_MS = 250;
/** Longer than the time after which etcd gives a request up. */
const TIMEOUT_MS = 10_000;

const [folder, action, id, file = ""] = process.argv.slice(2);
const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((name) => readFileSync(`${folder}/${name}`));

function post(member: string, path: string, body: object): Promise<{ address: string; body: string }> {
  const target = { host: `${member}.`, servername: member, family: 4, port: 2379, path, method: "POST" };
  return new Promise((resolve, reject) => {
    request(
      { ...target, ca, cert, key, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) },
      (response) => {
        const address = response.socket.remoteAddress ?? "";
        text(response).then(
          (received) =>
            response.statusCode === 200 ? resolve({ address, body: received }) : reject(new Error(received)),
          reject,
        );
      },
    )
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

/** Tries each member once. Successive writes begin with different ones. */
async function write(number: number): Promise<Write> {
  const attempt = { key: `${id}/${number}`, startedMs: Date.now(), errors: [] as string[] };
  for (const offset of MEMBERS.keys()) {
    const member = MEMBERS[(number + offset) % MEMBERS.length]!;
    try {
      const { address } = await post(member, "/v3/kv/put", { key: btoa(attempt.key), value: "" });
      return { ...attempt, address };
    } catch (error) {
      attempt.errors.push(`${member}: ${String(error)}`);
    }
  }
  return attempt;
}

if (action === "write") {
  let count = 0;
  setInterval(
    () => void write(count++).then((result) => appendFileSync(file, `${JSON.stringify(result)}\n`)),
    INTERVAL_MS,
  );
} else if (action === "keys") {
  const all = { key: btoa("\0"), range_end: btoa("\0"), keys_only: true };
  const { kvs } = JSON.parse((await post(MEMBERS[0]!, "/v3/kv/range", all)).body) as {
    kvs: { key: string }[];
  };
  console.log(JSON.stringify(kvs.map((each) => atob(each.key))));
} else {
  const { members } = JSON.parse((await post(MEMBERS[0]!, "/v3/cluster/member/list", {})).body) as {
    members: unknown;
  };
  console.log(JSON.stringify(members));
}
