import { useState } from "preact/hooks";

/**
 * Everything that the user can choose. It is kept in the URL, so that a shared link opens the same view.
 * @typedef {{ context: string, search: string, offset: number, why: string, range: string, without: readonly string[], only: readonly string[] }} Choices
 * @typedef {(changes: Partial<Choices>) => void} Choose
 */

export const MAX_SEARCH_LENGTH = 200;

/** @returns {[Choices, Choose]} */
export function useChoices() {
  const [choices, setChoices] = useState(readUrl);
  /** @type {Choose} */
  const choose = (changes) => {
    const query = new URLSearchParams();
    for (const [name, values] of Object.entries({ ...readUrl(), ...changes }))
      for (const value of [values].flat()) if (value) query.append(name, String(value));
    history.replaceState(null, "", query.size > 0 ? `?${query}` : location.pathname);
    setChoices(readUrl());
  };
  return [choices, choose];
}

/**
 * Ignores invalid values. The service name in `why` must be valid, because it becomes part of a URL path and of a shell command.
 * @returns {Choices}
 */
function readUrl() {
  const query = new URLSearchParams(location.search);
  return {
    context: query.get("context") ?? "",
    search: query.get("search")?.slice(0, MAX_SEARCH_LENGTH) ?? "",
    offset: Number(query.get("offset")?.match(/^\d{1,7}$/)?.[0] ?? 0),
    why: query.get("why")?.match(/^[a-z\d][a-z\d-]*\/[a-z\d-]+$/)?.[0] ?? "",
    range: query.get("range")?.match(/^\w{1,15}$/)?.[0] ?? "",
    without: query.getAll("without"),
    only: query.getAll("only").filter((name) => name === "not-normal" || name === "no-standby"),
  };
}
