import { LabError } from "../lab/lab-error.ts";
import { Inputs, type Sources } from "./inputs.ts";

/** The smallest part of the suite that has a result of its own. */
export interface TestFile {
  readonly path: string;
  /** `racks` for a long test, and `vm/encryption` for any other. */
  readonly name: string;
  /** A shell script of the checkout, and its arguments. */
  readonly command: readonly string[];
  /** The files that the test reads, apart from the product. */
  readonly inputs: ReadonlySet<string>;
  readonly fingerprint: string;
  /** No other file may run at the same time, for example because an emulated machine needs a whole processor. */
  readonly exclusive: boolean;
  /** The variables, such as `LIFE_SEED`, from which the test takes a seed. */
  readonly seedVariables: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** The name of `.ci/run` in the release check. That script judges its skipped tests and stores its failures by itself. */
export const ciName = "ci";

const testFile = /^test\/(long|vm|package|snap)\/([\w-]+)\.test\.ts$/;
const seedVariable = /(?<=process\.env\.|const \{ )[A-Z]+_SEED\b/g;
const snapPages = "scripts/package/snap/pages.sh";
const packagePages = "test/package/pages.test.ts";
const packageTrial = "scripts/package/trial.sh";

/** These long tests measure time or memory, compare the state of the whole machine, or run six hosts. */
const sensitive = ["bench", "lab-command", "life", "memory", "racks", "soak"];
const kernelLab = "test/lab/support/kernel-lab.ts";

/**
 * The inputs that the tests of a kind do not name: the scripts that start the tests, and files that are copied by whole
 * directories.
 */
const harnesses: Readonly<Record<string, RegExp>> = {
  long: /^scripts\/lab\/in-tree\.sh$/,
  vm: /^(?:scripts\/vm\/|test\/vm\/support\/)/,
  package: /^(?:scripts\/package\/trial\.sh$|scripts\/vm\/|packaging\/)/,
  snap: /^(?:scripts\/package\/snap\/trial\.sh$|snap\/|packaging\/|test\/(?:snap|vm)\/support\/)/,
};

/** Lists the long, virtual-machine, package and snap tests of a checkout. */
export function suiteOf(sources: Sources): TestFile[] {
  const reader = new Inputs(sources);
  const paths = [...sources.keys()].sort();
  const seedsIn = new Map(
    paths
      .filter((path) => path.startsWith("test/"))
      .map((path) => [path, sources.get(path)?.match(seedVariable)]),
  );
  return paths.flatMap((path) => {
    const [, kind, stem] = path === snapPages ? [path, "snap", "pages"] : (testFile.exec(path) ?? []);
    if (kind === undefined || stem === undefined) return [];
    const command = commandOf(kind, path);
    const harness = paths.filter((one) => harnesses[kind]?.test(one));
    const inputs = reader.of([
      path,
      path === snapPages ? packagePages : path,
      "vitest.config.ts",
      ...harness,
    ]);
    const name = kind === "long" ? stem : `${kind}/${stem}`;
    const startsEmulator = inputs.has(kernelLab) || sources.get(path)?.includes(".client(") === true;
    const exclusive = kind !== "long" || sensitive.includes(stem) || startsEmulator;
    const seedVariables = [...new Set([...inputs].flatMap((input) => seedsIn.get(input) ?? []))].sort();
    return [
      { path, name, command, inputs, fingerprint: reader.fingerprint(inputs), exclusive, seedVariables },
    ];
  });
}

function commandOf(kind: string, path: string): readonly string[] {
  if (kind === "snap") return ["scripts/package/snap/trial.sh", path];
  // The trial on clean systems runs this file once for each way to install.
  if (path === packagePages) return [packageTrial, "bookworm", "trixie", "forky"];
  return kind === "package" ? [packageTrial, path] : ["scripts/test.sh", "--project", kind, path];
}

/** Whether a command-line argument names exactly this file. */
export const isNamed = (file: TestFile, name: string): boolean => name === file.name || name === file.path;

/** Returns the files that these arguments name, or that lie in the named directories. Throws USAGE. */
export function selectFiles(suite: readonly TestFile[], names: readonly string[]): readonly TestFile[] {
  const selects = (name: string, file: TestFile): boolean =>
    isNamed(file, name) || file.path.startsWith(`${name.replace(/\/$/, "")}/`);
  const unknown = names.find((name) => !suite.some((file) => selects(name, file)));
  if (unknown !== undefined) {
    const remedy = "To list the files, run: npm run verify -- --status";
    throw new LabError(
      "USAGE",
      `"${unknown}" is not a long, virtual-machine, package or snap test. ${remedy}`,
    );
  }
  return suite.filter((file) => names.length === 0 || names.some((name) => selects(name, file)));
}
