/** The limit of a figure. */
export type Goal = { readonly atLeast: number } | { readonly atMost: number };

/**
 * Prints a count, a ratio, an amount of memory or a virtual time. If it misses its goal, the benchmark continues, and then fails.
 * @param unit such as ` MiB`, or ` × knot` for a multiple of Knot's figure
 */
export function checkFigure(what: string, figure: number, unit: string, goal: Goal): void {
  const isMet = "atLeast" in goal ? figure >= goal.atLeast : figure <= goal.atMost;
  const wanted = "atLeast" in goal ? `at least ${goal.atLeast}` : `at most ${goal.atMost}`;
  print(what, figure, unit, `${wanted}: ${isMet ? "met" : "MISSED"}`);
  if (!isMet) process.exitCode = 1;
}

/** Prints a real time beside the one to compare it with. It depends on the machine, and so fails no benchmark. */
export function printTime(what: string, time: number, unit: string, reference: number): void {
  print(what, time, unit, `not checked; compare with ${reference}${unit}`);
}

function print(what: string, figure: number, unit: string, remark: string): void {
  console.log(`  ${what.padEnd(52)} ${`${figure.toFixed(2)}${unit}`.padEnd(20)} ${remark}`);
}
