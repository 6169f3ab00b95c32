import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { mib } from "#ceph/plan/memory-budget.ts";
import { applyBudget, type BudgetResult } from "#features/cluster/memory/apply-budget.ts";
import { registeredKinds } from "../../../control/registered.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "memory-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

interface FakeDaemon {
  defaultMib: number;
  operatorMib?: number;
  tunesCache?: boolean;
  injections: number;
}

/** Serves the four commands of an admin socket that the reconciler uses. */
function startDaemon(unit: string, option: string, defaultMib: number): FakeDaemon {
  const daemon: FakeDaemon = { defaultMib, injections: 0 };
  const answer = ({ prefix, injected_args: args }: { prefix: string; injected_args?: string[] }): object => {
    const final = String((daemon.operatorMib ?? daemon.defaultMib) * mib);
    if (prefix === "config get") return { [option]: final };
    if (prefix === "perf dump") return daemon.tunesCache ? { prioritycache: { target_bytes: 1 } } : {};
    if (prefix === "config diff")
      return { diff: daemon.operatorMib ? { [option]: { mon: final, final } } : {} };
    daemon.defaultMib = Number(args?.[0]?.replace(`--default-${option}=`, "")) / mib;
    daemon.injections += 1;
    return {};
  };
  const server = createServer((socket) =>
    socket.once("data", (request) => {
      const body = Buffer.from(JSON.stringify(answer(JSON.parse(request.toString().slice(0, -1)))));
      const length = Buffer.alloc(4);
      length.writeUInt32BE(body.length);
      socket.end(Buffer.concat([length, body]));
    }),
  ).listen(join(directory, unit));
  onTestFinished(() => void server.close());
  return daemon;
}

function round(
  budgetMib: number,
  units: string[],
  operatorValues: BudgetResult["operatorValues"] = new Map(),
): Promise<BudgetResult> {
  const host = { totalBytes: 2 ** 40, limitedByCgroup: false };
  return applyBudget(
    {
      host,
      configuredBytes: budgetMib * mib,
      units: units.map((unit) => ({ unit, pid: 2 })),
      operatorValues,
    },
    {
      kinds: registeredKinds,
      paths: { adminSocket: (type, id) => join(directory, `${type}.${id}`) },
      log: pino({ level: "silent" }),
    },
  );
}

it("writes to a daemon only when its target has to change", async () => {
  const osd = startDaemon("osd.0", "osd_memory_target", 4096);
  await round(16_000, ["osd.0"]);
  expect(osd.injections).toBe(0);
  await round(2000, ["osd.0"]);
  await round(2000, ["osd.0"]);
  expect(osd).toMatchObject({ defaultMib: 1433, injections: 1 });
  await round(16_000, ["osd.0"]);
  expect(osd).toMatchObject({ defaultMib: 4096, injections: 2 });
});

it("keeps counting the operator's value of a daemon that has stopped answering", async () => {
  const fixed = startDaemon("osd.0", "osd_memory_target", 4096);
  fixed.operatorMib = 3000;
  const other = startDaemon("osd.1", "osd_memory_target", 4096);
  const first = await round(6144, ["osd.0", "osd.1"]);
  expect([first.isComplete, fixed.injections, other.defaultMib]).toEqual([true, 0, 1886]);
  rmSync(join(directory, "osd.0"));
  expect(await round(6144, ["osd.0", "osd.1"], first.operatorValues)).toEqual({
    ...first,
    isComplete: false,
  });
});

it("holds a monitor's target back until the monitor would honour it", async () => {
  const monitor = startDaemon("mon.n1", "mon_memory_target", 2048);
  expect([(await round(1024, ["mon.n1"])).isComplete, monitor.injections]).toEqual([false, 0]);
  expect((await round(1024, ["mon.n1"])).facts.daemons).toEqual([
    { type: "mon", count: 1, bytes: 2048 * mib, source: "pending" },
  ]);
  monitor.tunesCache = true;
  expect([(await round(1024, ["mon.n1"])).isComplete, monitor.defaultMib]).toEqual([true, 1000]);
});

it("counts a service with several units once, by its own estimate", async () => {
  const { facts } = await round(1024, ["ingress.n1", "ingress-vip.n1"]);
  expect(facts.daemons).toEqual([{ type: "ingress", count: 1, bytes: 64 * mib, source: "estimate" }]);
});
