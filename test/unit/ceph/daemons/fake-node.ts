import { Buffer } from "node:buffer";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import type { Runner, UnitSpec, UnitStatus } from "#ceph/runner/runner.ts";
import type { OsdId } from "#ids/ids.ts";
import type { RunResult, runProgram } from "#process/run-program.ts";
import { fakeGuard } from "#test/support/fake-guard.ts";

type Run = (program: string, args: readonly string[]) => Promise<RunResult | undefined>;

/** A node whose programs and units are the test's own. */
export interface FakeNode {
  readonly deps: DaemonDeps;
  readonly units: Map<string, UnitSpec>;
  readonly calls: string[][];
  remove(): Promise<void>;
}

export const nothing: RunResult = { exitCode: 0, stdout: "", stderr: "" };

export async function fakeNode(run: Run = async () => nothing): Promise<FakeNode> {
  const state = await mkdtemp(join(tmpdir(), "node-"));
  const units = new Map<string, UnitSpec>();
  const calls: string[][] = [];
  const status = (unit: string): UnitStatus => ({
    unit,
    state: units.has(unit) ? "running" : "stopped",
    pid: null,
    supervisorPid: null,
    restarts: 0,
    lastExit: null,
    reason: "",
    since: 0,
  });
  const runner: Runner = {
    open: async () => undefined,
    close: async () => undefined,
    ensure: async (unit, spec) => {
      const action = units.has(unit) ? "unchanged" : "started";
      units.set(unit, spec);
      return { action, status: status(unit) };
    },
    stop: async (unit) => void units.delete(unit),
    restart: async (unit) => status(unit),
    status: async (unit) => status(unit),
    list: async () => [...units.keys()].map(status),
    suspend: async () => undefined,
    resume: async () => undefined,
    onChange: () => () => undefined,
  };
  const runAll: typeof runProgram = async (program, args) => {
    calls.push([program, ...args]);
    return (await run(program, args)) ?? nothing;
  };
  return {
    deps: {
      keys: () => null,
      guard: fakeGuard(),
      paths: cephPaths(state),
      runner,
      log: pino({ level: "silent" }),
      run: runAll,
    },
    units,
    calls,
    remove: () => rm(state, { recursive: true, force: true }),
  };
}

/** The value that follows an option in an argument list. */
export function after(args: readonly string[], option: string): string {
  return args[args.indexOf(option) + 1] ?? "";
}

/** The admin socket of an OSD that is up. */
export async function answerAsOsd({ deps }: FakeNode, osd: OsdId): Promise<Server> {
  const text = '{"state":"active"}';
  const server = createServer((socket) => {
    socket.once("data", () => {
      const head = Buffer.alloc(4);
      head.writeUInt32BE(text.length);
      socket.end(Buffer.concat([head, Buffer.from(text)]));
    });
  });
  await new Promise<void>((ready) => server.listen(deps.paths.adminSocket("osd", osd), ready));
  return server;
}
