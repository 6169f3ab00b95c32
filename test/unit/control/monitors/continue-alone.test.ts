import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { monMarker } from "#ceph/daemons/mon/mon.ts";
import type { CephNode } from "#control/ceph-node.ts";
import type { Task } from "#control/engine/agent.ts";
import { continueAloneStep } from "#control/monitors/continue-alone.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type FakeNode, fakeNode, nothing } from "../../ceph/daemons/fake-node.ts";

let fake: FakeNode;
let store: { epoch: number; monitors: string[]; paxos: number[] };
/** Whether the monitor was running each time that its store was read. */
let readWhileRunning: boolean[];

beforeEach(async () => {
  store = { epoch: 2, monitors: ["n2", "n1"], paxos: [7] };
  readWhileRunning = [];
  fake = await fakeNode(async (_, args) => {
    readWhileRunning.push(fake.units.has("mon.n1"));
    const monitors = store.monitors.map(
      (name, rank) => `${rank}: [v2:192.0.2.${rank + 1}:3300/0] mon.${name}`,
    );
    const lines = args.includes("show-versions")
      ? ["first committed:\t1", "last  committed:\t7"]
      : args.includes("--print")
        ? [`epoch ${store.epoch}`, "election_strategy: 1", ...monitors]
        : store.paxos.map((version) => `paxos\t${version}`);
    return { ...nothing, stdout: `${lines.join("\n")}\n` };
  });
  const home = fake.deps.paths.dataDir("mon", "n1");
  await mkdir(join(home, "store.db"), { recursive: true });
  await mkdir(fake.deps.paths.run, { recursive: true });
  await writeFile(join(home, monMarker), '{"fsid":"00000000-1111-2222-3333-444444444444"}');
  await fake.deps.runner.ensure("mon.n1", { argv: ["true"] });
});
afterEach(() => fake.remove());

/** Runs the step up to its wait for the quorum. @returns the code that it ends with, and the number of injections */
async function run(isOpen = true): Promise<[string, number]> {
  const node = {
    deps: fake.deps,
    handle: "n1",
    monAddress: () => "192.0.2.2",
    inOrder: (work: () => Promise<unknown>) => work(),
  } as unknown as CephNode;
  const body = {
    peer: `12D3KooW${"a".repeat(44)}`,
    handle: "n2",
    monmapEpoch: 2,
    withoutQuorum: { declaredDead: false },
  };
  const confirm = async (): Promise<void> => {
    if (!isOpen) throw new MicrocephError("STALE_DECISION", "the decision is closed");
  };
  const tools = { confirm, signal: AbortSignal.abort(), log: fake.deps.log };
  const code = await continueAloneStep(node)({ body } as unknown as Task, tools).then(
    () => "done",
    (error: MicrocephError) => error.code,
  );
  expect(fake.units.has("mon.n1"), "the monitor runs again").toBe(true);
  expect(readWhileRunning).not.toContain(true);
  return [code, fake.calls.filter((call) => call.includes("--inject-monmap")).length];
}

it("injects the map into a peon that has committed all that it accepted", async () => {
  expect(await run()).toEqual(["CANCELLED", 1]);
});

it("injects nothing into a peon with an open proposal", async () => {
  store.paxos.push(8);
  expect(await run()).toEqual(["RECOVERY_REFUSED", 0]);
});

it("injects nothing when the list of proposals is not understood", async () => {
  store.paxos = [];
  expect(await run()).toEqual(["PROGRAM_FAILED", 0]);
});

it("injects nothing when the decision is no longer open", async () => {
  expect(await run(false)).toEqual(["STALE_DECISION", 0]);
});

it("only starts the monitor when it was killed after the injection", async () => {
  store = { epoch: 3, monitors: ["n1"], paxos: [7] };
  expect(await run()).toEqual(["CANCELLED", 0]);
});
