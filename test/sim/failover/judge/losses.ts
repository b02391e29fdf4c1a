/** The connections of all clients during an incident. */
export interface Losses {
  readonly opened: number;
  readonly lost: number;
}

/** The check may lose this share of all connections beyond what the same incident costs without it. */
const MAX_EXTRA_SHARE = 0.02;

/** @returns how the health check has harmed the clients; undefined if it has not */
export function judgeLosses(withCheck: Losses, without: Losses): string | undefined {
  if (withCheck.lost <= without.lost + MAX_EXTRA_SHARE * withCheck.opened) return undefined;
  const [lost, opened, usual] = [withCheck.lost, withCheck.opened, without.lost].map(Math.round);
  return `clients get what they would get without the health check: ${lost} of ${opened} connections were lost, and ${usual} without it`;
}
