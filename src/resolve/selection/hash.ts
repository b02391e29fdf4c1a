const FNV_OFFSET = 0x811c9dc5;

/** Hashes a text with FNV-1a. The finalizer of MurmurHash3 follows, because FNV-1a gives similar texts similar upper bits. */
export function hashText(text: string): number {
  return finalize(addText(FNV_OFFSET, text));
}

/** Returns a function that equals `hashText(prefix + text)`, and reads the prefix only once. */
export function createPrefixedHash(prefix: string): (text: string) => number {
  const state = addText(FNV_OFFSET, prefix);
  return (text) => finalize(addText(state, text));
}

function addText(state: number, text: string): number {
  let hash = state | 0;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
}

function finalize(state: number): number {
  let hash = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
