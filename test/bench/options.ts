import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { LabError } from "#scripts/lab/lab-error.ts";

export const usage = `Usage: npm run bench -- [OPTION…] NAME…

Measures the product and a reference alternately, and prints the medians and their ratio.

  NAME          a benchmark such as shares-speed, or a group such as shares
  --list        list the benchmarks
  --runs N      measure N times, instead of the benchmark's default
  --aims        run only the comparisons for which docs/design/benchmarks.md states an aim
  --json FILE   also write the figures to this file`;

export interface BenchOptions {
  readonly action: "run" | "list" | "help";
  readonly names: readonly string[];
  readonly runs: number | undefined;
  readonly aimsOnly: boolean;
  readonly json: string | undefined;
}

/** Parses the command line, and replaces each group with its benchmarks. Throws USAGE. */
export function benchOptions(args: readonly string[], known: readonly string[]): BenchOptions {
  const { values, positionals } = parse(args);
  if (values.runs !== undefined && !/^[1-9]\d{0,3}$/.test(values.runs))
    throw new LabError("USAGE", `--runs takes a whole number from 1 to 9999, not "${values.runs}"`);
  const names = positionals.flatMap((name) => {
    const matches = known.filter((one) => one === name || one.startsWith(`${name}-`));
    if (matches.length > 0) return matches;
    throw new LabError("USAGE", `there is no benchmark "${name}". Run: npm run bench -- --list`);
  });
  const action = values.list || names.length === 0 ? "list" : "run";
  return {
    action: values.help ? "help" : action,
    names,
    runs: values.runs === undefined ? undefined : Number(values.runs),
    aimsOnly: values.aims ?? false,
    json: values.json,
  };
}

function parse(args: readonly string[]) {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = { runs: text, aims: flag, json: text, list: flag, help: { ...flag, short: "h" } };
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    throw new LabError("USAGE", `${messageOf(error).split(". ")[0]}. Run: npm run bench -- --help`);
  }
}
