import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { LabError } from "../lab/lab-error.ts";

export const usage = `Usage: npm run verify -- [OPTION…] [FILE…]

Runs the long, virtual-machine, package and snap tests that have no result on the current code,
oldest first and with fresh seeds.

  --release     run or resume the release check: .ci/run and selected files, on one commit and one package
  FILE          run this test file even if it has a result, such as test/long/racks.test.ts or racks;
                a directory, such as test/long, only limits the choice of files
  --minutes N   start only files that are expected to end within N minutes; if time is left, files
                that have passed run again, except in the release check
  --labs N      run at most N files at once (default: the number of processors)
  --status      print what has passed on the current code, and run nothing
`;

export interface VerifyOptions {
  readonly action: "run" | "release" | "status" | "help";
  readonly names: readonly string[];
  /** Infinity if there is no limit. */
  readonly minutes: number;
  readonly labs: number | undefined;
}

/** Parses the command line. Throws USAGE. */
export function verifyOptions(args: readonly string[]): VerifyOptions {
  const { values, positionals } = parse(args);
  if (values.release && (values.status || positionals.length > 0))
    throw new LabError("USAGE", "--release cannot be combined with files or --status");
  const actions = (["help", "status", "release"] as const).filter((action) => values[action]);
  return {
    action: actions[0] ?? "run",
    names: positionals,
    minutes: count("--minutes", values.minutes) ?? Number.POSITIVE_INFINITY,
    labs: count("--labs", values.labs),
  };
}

function parse(args: readonly string[]) {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = { release: flag, minutes: text, labs: text, status: flag, help: flag };
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    throw new LabError("USAGE", `${messageOf(error).split(". ")[0]}. Run: npm run verify -- --help`);
  }
}

function count(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9]\d{0,4}$/.test(text)) return Number(text);
  throw new LabError("USAGE", `${option} takes a whole number from 1 to 99999, not "${text}"`);
}
