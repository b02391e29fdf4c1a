import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/model/errors.ts";
import { draw, listMutants, type Mutant } from "./mutants.ts";
import { ProjectCopy } from "./project-copy.ts";
import { failureText, NEAREST_TESTS, type OnNoticed, runAllTests, runNearestTests } from "./search.ts";

const USAGE = `Usage: npm run test:mutants -- [OPTION]... [ID]...

Plants small random faults in a copy of the code that decides traffic or holds state, and lists those that no test notices.
With ids, it repeats these mutants.

  --count COUNT    number of mutants (default 100)
  --seed SEED      seed of the draw (default 1)
  --except FILE    draw no mutant that is listed in this output of earlier runs
  --in FOLDER      draw only from this folder below src/; can be repeated
  --quick          run only the nearest tests of each mutant
  -h, --help       print this text`;

const FOLDER = ".causeway/mutants";
const MAX_SHOWN_LENGTH = 150;

function integer(option: string, text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`${option} must be an integer: got ${JSON.stringify(text)}`);
}

/** @param folders if empty, all that are mutated */
function listSources(folders: readonly string[]): readonly string[] {
  const patterns = Object.keys(NEAREST_TESTS);
  const chosen = folders.flatMap((folder) => {
    const found = patterns.filter((pattern) => pattern.startsWith(join("src", folder, "/")));
    if (found.length > 0) return found;
    throw new Error(`--in must be a folder of ${patterns.join(", ")}: got ${JSON.stringify(folder)}`);
  });
  return globSync(folders.length > 0 ? chosen : patterns).sort();
}

function select(all: readonly Mutant[], ids: readonly string[]): readonly Mutant[] {
  const unknown = ids.filter((id) => !all.some((each) => each.id === id));
  if (unknown.length > 0)
    throw new Error(`No mutant has the id ${unknown.join(", ")}: its line may have changed`);
  return all.filter(({ id }) => ids.includes(id));
}

function print(result: string, { id, file, line }: Mutant, ...details: readonly string[]): void {
  const shown = details.map((text) => `  ${text.replace(/\s+/g, " ").slice(0, MAX_SHOWN_LENGTH)}`);
  console.log([`${result} ${id} ${file}:${line}`, ...shown].join("\n"));
}

async function main(): Promise<void> {
  const { values, positionals: ids } = parseArgs({
    allowPositionals: true,
    options: {
      count: { type: "string", default: "100" },
      seed: { type: "string", default: "1" },
      except: { type: "string" },
      in: { type: "string", multiple: true, default: [] },
      quick: { type: "boolean" },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) return console.log(USAGE);
  const [count, seed] = [integer("--count", values.count), integer("--seed", values.seed)];
  const earlier = values.except === undefined ? "" : readFileSync(values.except, "utf8");
  const copy = new ProjectCopy(`${FOLDER}/copy`);
  const all = await listMutants(listSources(values.in), FOLDER);
  const fresh = all.filter(({ id }) => !earlier.includes(id));
  const mutants = ids.length > 0 ? select(all, ids) : draw(fresh, count, seed);
  const onNoticed: OnNoticed = (mutant, failure) => print("noticed", mutant, failureText(failure));
  const left = runNearestTests(copy, mutants, onNoticed);
  const survivors = values.quick ? left : runAllTests(copy, left, onNoticed);
  for (const each of survivors) print("SURVIVED", each, `- ${each.original}`, `+ ${each.replacement}`);
  console.log(
    `${mutants.length - survivors.length} of ${mutants.length} mutants noticed; ${all.length} exist`,
  );
}

await main().catch((cause: unknown) => {
  console.error(messageOf(cause));
  process.exitCode = 2;
});
