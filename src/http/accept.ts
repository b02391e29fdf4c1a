/** One media range of an Accept header. */
interface MediaRange {
  readonly type: string;
  readonly subtype: string;
  readonly quality: number;
}

/**
 * Chooses a media type by the client's Accept header (RFC 9110, section 12.5.1). The highest quality wins, then the most exact
 * range, then the first position in the header.
 * @param offered best first
 * @returns the first offered type when the header is absent or accepts none
 */
export function chooseType<Type extends string>(
  accept: string | undefined,
  offered: readonly [Type, ...Type[]],
): Type {
  const ranges = (accept ?? "*/*").split(",").flatMap((text) => readRange(text) ?? []);
  const [best] = offered
    .map((type) => ({ type, ...rankOf(type, ranges) }))
    .filter(({ quality }) => quality > 0)
    .sort((a, b) => b.quality - a.quality || b.exactness - a.exactness || a.position - b.position);
  return best?.type ?? offered[0];
}

/** Ranks a type by the most exact range that matches it, even if another range has a higher quality. */
function rankOf(offered: string, ranges: readonly MediaRange[]) {
  let rank = { quality: 0, exactness: -1, position: 0 };
  const [type, subtype] = offered.split("/");
  for (const [position, range] of ranges.entries()) {
    const isMatch =
      (range.type === "*" || range.type === type) && (range.subtype === "*" || range.subtype === subtype);
    const exactness = Number(range.type !== "*") + Number(range.subtype !== "*");
    if (isMatch && exactness > rank.exactness) rank = { quality: range.quality, exactness, position };
  }
  return rank;
}

/** Parameters other than `q` are ignored: no offered type has any. */
function readRange(text: string): MediaRange | undefined {
  const [range = "", ...parameters] = text.split(";").map((part) => part.trim().toLowerCase());
  const [type, subtype] = range.split("/");
  if (!type || !subtype) return undefined;
  const quality = parameters.find((parameter) => parameter.startsWith("q="))?.slice(2);
  if (quality === undefined) return { type, subtype, quality: 1 };
  return /^(0(\.\d{0,3})?|1(\.0{0,3})?)$/.test(quality)
    ? { type, subtype, quality: Number(quality) }
    : undefined;
}
