/** Writes a JSON line in the daemon's format. A logging library would take memory on every node. */
export function log(level: "info" | "warn" | "error", details: object, msg: string): void {
  console.log(JSON.stringify({ level, time: new Date().toISOString(), ...details, msg }));
}
