import { useEffect, useState } from "preact/hooks";

/**
 * Everything that the user can choose. It is kept in the URL, so that a shared link opens the same view.
 * `isFollowing`: the user has not chosen `range`, so the history moves on to each new incident. This is not in the URL.
 * @typedef {{ context: string, search: string, offset: number, why: string, range: string, isFollowing: boolean, without: readonly string[], only: readonly string[] }} Choices
 * @typedef {(changes: Partial<Choices>) => void} Choose
 */

export const MAX_SEARCH_LENGTH = 200;

/** @returns {[Choices, Choose]} */
export function useChoices() {
  const [choices, setChoices] = useState(readUrl);
  useEffect(() => {
    const update = () => setChoices(readUrl());
    addEventListener("popstate", update);
    return () => removeEventListener("popstate", update);
  }, []);
  /** @type {Choose} */
  const choose = (changes) => {
    writeUrl({ ...readUrl(), ...changes });
    setChoices(readUrl());
  };
  return [choices, choose];
}

/**
 * The dialog of `why` has its own entry in the browser's history, so that Back closes it.
 * @param {Choices} choices
 */
function writeUrl({ isFollowing, ...shared }) {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(shared))
    for (const value of [values].flat()) if (value) query.append(name, String(value));
  const url = query.size > 0 ? `?${query}` : location.pathname;
  const isDialogEntry = history.state?.isDialogEntry;
  if (shared.why !== "" && readUrl().why === "")
    history.pushState({ isFollowing, isDialogEntry: true }, "", url);
  else if (shared.why === "" && isDialogEntry) history.back();
  else history.replaceState({ isFollowing, isDialogEntry }, "", url);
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
    isFollowing: history.state?.isFollowing ?? !query.has("range"),
    without: query.getAll("without"),
    only: query.getAll("only").filter((name) => name === "not-normal" || name === "no-standby"),
  };
}
