import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/**
 * Finds the process in `pids` that owns a TCP connection between two ports of 127.0.0.1. On systems without `/proc`, such as
 * macOS, it runs `lsof`.
 */
export function findSocketOwner(
  pids: readonly number[],
  localPort: number,
  remotePort: number,
): number | undefined {
  const table = attempt(() => readFileSync("/proc/net/tcp", "utf8"));
  if (table === undefined) {
    const filter = ["-a", "-p", pids.join(","), `-iTCP:${localPort}`];
    const { stdout, error } = spawnSync("lsof", ["-nP", "-Fpn", ...filter], {
      encoding: "utf8",
      timeout: 5_000,
    });
    return error === undefined ? findLsofPid(stdout, localPort, remotePort) : undefined;
  }
  const inode = findInode(table, localPort, remotePort);
  return inode === undefined ? undefined : pids.find((pid) => openFilesOf(pid).includes(`socket:[${inode}]`));
}

/** @param output of `lsof -Fpn`: a line `pPID` for each process, followed by a line `nNAME` for each of its files */
export function findLsofPid(output: string, localPort: number, remotePort: number): number | undefined {
  const name = `\nn127.0.0.1:${localPort}->127.0.0.1:${remotePort}\n`;
  const section = output.split(/^p/m).find((lines) => lines.includes(name));
  return section === undefined ? undefined : Number.parseInt(section, 10);
}

/**
 * Finds the inode of an open connection between two ports of 127.0.0.1. Skips closed connections, which stay in the table for a
 * minute with inode 0.
 * @param table content of `/proc/net/tcp`, see proc_net(5)
 */
export function findInode(table: string, localPort: number, remotePort: number): string | undefined {
  const [local, remote] = [localPort, remotePort].map(
    (port) => `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")}`,
  );
  for (const line of table.split("\n")) {
    const fields = line.trim().split(/\s+/);
    if (fields[1] === local && fields[2] === remote && fields[9] !== "0") return fields[9];
  }
  return undefined;
}

/** Returns the targets of the symbolic links in `/proc/<pid>/fd`; "" for a file that was closed during the call. */
function openFilesOf(pid: number): readonly string[] {
  const folder = `/proc/${pid}/fd`;
  return (attempt(() => readdirSync(folder)) ?? []).map(
    (file) => attempt(() => readlinkSync(`${folder}/${file}`)) ?? "",
  );
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
