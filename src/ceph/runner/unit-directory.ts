import { hash } from "node:crypto";
import { mkdir, readdir, rm, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { existsNow } from "#files/exists.ts";
import { ifPresent, ignoring } from "#files/if-present.ts";
import { jsonIn } from "#ids/json.ts";
import { programEnvironment } from "#process/program-environment.ts";
import {
  activeRuntime,
  pathWithRuntime,
  readManifest,
  runtimeFor,
  runtimeOfExecutable,
  runtimeOverride,
  storeTools,
} from "#process/runtime.ts";
import { mayReturn } from "#version/runtime-choice.ts";
import { accountSchema, accountVariables } from "./account.ts";
import { type ProcessRecord, parseProcessRecord } from "./processes.ts";
import type { Account, UnitSpec } from "./runner.ts";

const specSchema = z.object({
  argv: z.tuple([z.string().min(1)], z.string()),
  extraArgs: z.array(z.string()).optional(),
  wrapper: z.array(z.string()).optional(),
  afterOutage: z.array(z.string()).optional(),
  env: z.record(z.string(), z.string()).optional(),
  runtime: z.string().optional(),
  account: accountSchema.optional(),
  cwd: z.string().optional(),
  stopSeconds: z.number().optional(),
});

const stateSchema = z.enum(["starting", "running", "waiting", "stopping", "stopped"]);

/** The file `status`, which the supervisor script writes. */
const statusSchema = z.object({
  v: z.literal(1),
  state: stateSchema,
  pid: z.int().nullable(),
  restarts: z.int(),
  lastExit: z.int().nullable(),
  reason: z.string().max(1000),
  since: z.int(),
});

export type WrittenStatus = z.infer<typeof statusSchema>;

export const defaultStopSeconds = 20;

/** This file exists if the program has run since the unit was last stopped on purpose. */
const ranMarker = "ran";

const unitPattern = /^[a-z][a-z0-9-]{0,30}(\.[A-Za-z0-9][A-Za-z0-9_-]{0,99})?$/;

/** Throws USAGE for an invalid unit name. Unit names are used as directory names. */
export function checkUnitName(unit: string): void {
  if (!unitPattern.test(unit)) {
    throw new MicrocephError("USAGE", "the unit name is not valid", { data: { unit: unit.slice(0, 120) } });
  }
}

/**
 * A hash of a spec's program, arguments, environment, working directory and stop timeout. The order of the
 * variables does not matter.
 */
export function specHash(spec: UnitSpec): string {
  const env = Object.entries(spec.env ?? programEnvironment()).sort(([a], [b]) => (a < b ? -1 : 1));
  const canonical = JSON.stringify([spec.argv, env, spec.cwd ?? "/", spec.stopSeconds ?? defaultStopSeconds]);
  return hash("sha256", canonical).slice(0, 32);
}

/** Quotes a text as one literal argument for sh. */
export function quoteForShell(text: string): string {
  if (text.includes("\0")) throw new MicrocephError("USAGE", "an argument must not contain a NUL character");
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/**
 * Renders the shell script that executes the program. The script first writes its own PID to the file `child`, and
 * `exec` then keeps that PID. So no program ever runs without a record of its PID. `launcher` is the path of
 * drop-privileges.sh. Without `launcher`, the spec's account is ignored.
 */
export function renderRunScript(spec: UnitSpec, launcher?: string): string {
  const runtime = spec.runtime ?? activeRuntime();
  const environment = Object.entries(spec.env ?? programEnvironment()).map(([name, value]) => {
    if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) {
      throw new MicrocephError("USAGE", "the name of an environment variable is not valid", {
        data: { name },
      });
    }
    return quoteForShell(`${name}=${name === "PATH" ? pathWithRuntime(value, runtime) : value}`);
  });
  const argv = [...(spec.wrapper ?? []), ...spec.argv, ...(spec.extraArgs ?? [])];
  const command = [...environment, ...argv.map(quoteForShell), '"$@"'].join(" ");
  const path = pathWithRuntime((spec.env ?? programEnvironment()).PATH ?? "", runtime);
  const program = `"$(PATH=${quoteForShell(path)} command -v ${quoteForShell(spec.argv[0])})"`;
  const unprivileged = spec.account && launcher ? launchLines(spec.account, launcher, program, command) : "";
  if (spec.argv[0].includes("=")) throw new MicrocephError("USAGE", "a program's name must not contain '='");
  return `#!/bin/sh
# Written by microcephd; spec.json says the same in JSON.
set -uf
read -r line <"/proc/$$/stat" || exit 71
# shellcheck disable=SC2086
set -- \${line##*) }
read -r boot </proc/sys/kernel/random/boot_id
boot=\${MICROCEPH_BOOT_ID:-$boot}
printf '%s %s %s %s\\n' $$ "\${20}" "$boot" ${specHash(spec)} >.child.new || exit 71
set --
if [ -e ${ranMarker} ]; then set -- ${(spec.afterOutage ?? []).map(quoteForShell).join(" ")}; else true >${ranMarker}; fi
mv -f .child.new child || exit 71
unit_directory=$PWD
cd ${quoteForShell(spec.cwd ?? "/")} || exit 71
${unprivileged}exec env -i ${command}
`;
}

/**
 * The script lines that run the program through drop-privileges.sh (`launcher`). They first check that the launcher
 * exists, because it is missing after a downgrade of the package. `program` and `command` must already be quoted for
 * the shell.
 */
function launchLines(account: Account, launcher: string, program: string, command: string): string {
  const variables = Object.entries(accountVariables(account)).map(
    ([name, value]) => `${name}=${quoteForShell(value)}`,
  );
  return `if [ -r ${quoteForShell(launcher)} ]; then
  exec env unit_directory="$unit_directory" program=${program} ${variables.join(" ")} \\
    /bin/sh ${quoteForShell(launcher)} ${command}
fi
`;
}

/** The directory of one unit. Every file in it is written atomically. */
export class UnitDirectory {
  readonly unit: string;
  readonly path: string;

  constructor(supervisors: string, unit: string) {
    checkUnitName(unit);
    this.unit = unit;
    this.path = join(supervisors, unit);
  }

  async exists(): Promise<boolean> {
    return existsNow(this.path);
  }

  /** The spec that was last written; undefined if there is none, as in an incomplete directory. */
  async spec(): Promise<UnitSpec | undefined> {
    const parsed = specSchema.safeParse(jsonIn(await readFileIfPresent(join(this.path, "spec.json")))).data;
    if (!parsed) return undefined;
    const { argv, extraArgs, wrapper, afterOutage, env, runtime, account, cwd, stopSeconds } = parsed;
    return {
      argv,
      ...(extraArgs === undefined ? {} : { extraArgs }),
      ...(wrapper === undefined ? {} : { wrapper }),
      ...(afterOutage === undefined ? {} : { afterOutage }),
      ...(env === undefined ? {} : { env }),
      ...(runtime === undefined ? {} : { runtime }),
      ...(account === undefined ? {} : { account }),
      ...(cwd === undefined ? {} : { cwd }),
      ...(stopSeconds === undefined ? {} : { stopSeconds }),
    };
  }

  /** Writes the run script and the spec. spec.json is written last, so a directory that has it is complete. */
  async write(spec: UnitSpec, launcher?: string): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    const desired = spec.runtime ?? runtimeFor(this.unit);
    const runtime = (await this.requiredRuntime(desired)) ?? desired;
    await writeFileAtomic(join(this.path, "run.sh"), renderRunScript({ ...spec, runtime }, launcher), 0o600);
    await this.writeSpec(spec);
  }

  /** Store the spec for the unit's next start. The running supervisor keeps using its script. */
  async writeSpec(spec: UnitSpec): Promise<void> {
    await writeFileAtomic(join(this.path, "spec.json"), `${JSON.stringify(spec)}\n`, 0o600);
  }

  /**
   * Why drop-privileges.sh had to run the program as root at the last start; undefined if the program did not run as
   * root.
   */
  async rootReason(): Promise<string | undefined> {
    return (await readFileIfPresent(join(this.path, "root-reason")))?.trim();
  }

  /** The runtime from which the supervisor starts the program; undefined if the directory has no script. */
  async runtime(): Promise<string | undefined> {
    const programs = await this.#programDirectory();
    return programs === undefined ? undefined : runtimeOfExecutable(programs);
  }

  /** The runtime that last started the program, if `desired` is too old for the data that the program may have written. */
  async requiredRuntime(desired: string = activeRuntime()): Promise<string | undefined> {
    const programs = await this.#programDirectory();
    // A monitor that moves to another address loses its unit, but keeps its store.
    const withoutScript = this.unit.startsWith("mon.") ? runtimeOverride(storeTools) : undefined;
    const used = programs ? dirname(programs) : withoutScript;
    if (used === undefined || used === desired) return undefined;
    const [last, next] = [used, desired].map(readManifest);
    return last && next && !mayReturn(this.unit, last.ceph, next.ceph) ? last.prefix : undefined;
  }

  async #programDirectory(): Promise<string | undefined> {
    const script = await readFileIfPresent(join(this.path, "run.sh"));
    return script === undefined ? undefined : (/'PATH=([^:']*)/.exec(script)?.[1] ?? "");
  }

  async status(): Promise<WrittenStatus | undefined> {
    return statusSchema.safeParse(jsonIn(await readFileIfPresent(join(this.path, "status")))).data;
  }

  async supervisor(): Promise<ProcessRecord | undefined> {
    return parseProcessRecord(await readFileIfPresent(join(this.path, "supervisor.pid")));
  }

  async child(): Promise<ProcessRecord | undefined> {
    return parseProcessRecord(await readFileIfPresent(join(this.path, "child")));
  }

  /**
   * Writes the stop marker. While it exists, no supervisor starts the program, whichever process started that
   * supervisor.
   */
  async forbid(): Promise<void> {
    await writeFileAtomic(join(this.path, "stop"), "");
    await rm(join(this.path, ranMarker), { force: true });
  }

  async forbidden(): Promise<boolean> {
    return (await readFileIfPresent(join(this.path, "stop"))) !== undefined;
  }

  async allow(): Promise<void> {
    await unlink(join(this.path, "stop")).catch(ignoring("ENOENT"));
  }

  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true });
  }
}

/** The units that cannot start from the active runtime, each with the newer runtime that it keeps. */
export async function keptUnits(supervisors: string): Promise<Map<string, string>> {
  const kept = new Map<string, string>();
  for (const unit of await unitNames(supervisors)) {
    const runtime = await new UnitDirectory(supervisors, unit).requiredRuntime();
    if (runtime !== undefined) kept.set(unit, runtime);
  }
  return kept;
}

/** The sorted names of the units in the directory. Other entries are ignored. */
export async function unitNames(supervisors: string): Promise<string[]> {
  const entries = (await ifPresent(readdir(supervisors, { withFileTypes: true }))) ?? [];
  return entries
    .filter((entry) => entry.isDirectory() && unitPattern.test(entry.name))
    .map(({ name }) => name)
    .sort();
}
