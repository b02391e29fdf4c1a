/** Reads an option that lists some of the `known` names, with commas. The process ends if it has another name. */
export function choose<Name extends string>(
  option: string,
  value: string,
  known: readonly Name[],
): readonly Name[] {
  const chosen = new Set(value.split(","));
  if (chosen.isSubsetOf(new Set(known))) return known.filter((name) => chosen.has(name));
  console.error(`${option} must list some of ${known.join(", ")}: got ${JSON.stringify(value)}`);
  return process.exit(2);
}
