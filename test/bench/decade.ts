// What ten years of changes and decisions cost a daemon. The years are replayed into the state of three real members
// by the product's own store and synchronisation, and the daemons then start from that state and from the first day's.
import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { initialState, stateEntry } from "#features/protection/backup/targets/stored-targets.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { daemonCost } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { StoppedMember, stateDirOf } from "#test/lab/support/stopped-member.ts";
import { synchronise } from "#test/unit/state/document/fixture.ts";
import type { Bench, Comparison } from "./bench.ts";
import { replayJournal } from "./decade-journal.ts";

const nodes = ["n1", "n2", "n3"];
const hourMs = 3_600_000;
const days = 3653;
const [deadDisk, flapping, away] = [
  { from: 400, days: 30 },
  { from: 1000, days: 365 },
  { from: days - 366, days: 365 },
];
const isIn = (period: typeof away, day: number): boolean =>
  day >= period.from && day < period.from + period.days;
/** Milliseconds for which a daemon runs before it is measured. It gives memory back after 30 s of rest. */
const settleMs = 40_000;

async function replay(members: readonly StoppedMember[], say: (line: string) => void): Promise<void> {
  const [n1, n2, n3] = members as [StoppedMember, StoppedMember, StoppedMember];
  for (let day = 0; day < days; day += 1) {
    for (let hour = 0; hour < 24; hour += 1) {
      const at = new Date((day * 24 + hour) * hourMs).toISOString();
      const running = { operation: "backup", node: n1.self, job: `${day}.${hour}`, since: at } as const;
      stateEntry.put(n1.document, { ...initialState, running, attemptedAt: at }, "0123456789ab");
      stateEntry.put(n1.document, { ...initialState, lastBackup: { at, error: null } }, "0123456789ab");
    }
    if (isIn(deadDisk, day)) n2.changeFacts(5760);
    if (isIn(flapping, day)) for (const member of [n1, n2]) member.changeFacts(20);
    (day % 2 === 0 ? n1 : n2).document.setSetting(`decade.${day % 20}`, `${day}`);
    if (day === away.from) n3.document.setSetting("decade.away", "kept");
    await synchronise(n1, n2);
    if (!isIn(away, day)) await synchronise(n2, n3);
    if (day % 7 === 0) for (const member of members) member.reopen();
    // WebAssembly's objects are finalised only between two turns of the event loop.
    await nextTurn();
    if (day % 365 !== 364) continue;
    const { changes, bytes } = n1.document.size();
    const memory = Math.round(process.memoryUsage().rss / 1e6);
    say(`year ${(day + 1) / 365}: ${changes} changes, ${bytes} bytes; the replay takes ${memory} MB`);
  }
  await synchronise(n1, n2);
  if (n1.document.view().settings["decade.away"] !== "kept")
    throw new Error("the edit of the absent member is lost");
}

const figures = {
  start: { title: "start, processor time", unit: "s", aim: 1.2 },
  settling: { title: "the next 40 seconds with the audit of etcd, processor time per daemon", unit: "s" },
  memory: { title: "resident memory after them, mean of the daemons", unit: "MB", aim: 1.2 },
  joining: { title: "joining, processor time of the new member", unit: "s", aim: 1.2 },
  joinWait: { title: "joining, elapsed time", unit: "s", aim: 1.2 },
};
type Sample = Record<keyof typeof figures, number>;

const stopAll = (lab: Lab): Promise<unknown> => Promise.all(nodes.map((node) => lab.kill(node, "daemon")));

/** Copies the state of the stopped members between two subdirectories of their state directories. */
function copyAll(lab: Lab, from: string, to: string): void {
  for (const directory of nodes.map((node) => stateDirOf(lab, node))) {
    for (const name of ["state.db", "state.db-wal", "state.db-shm", "etcd/data"]) {
      const [source, target] = [join(directory, from, name), join(directory, to, name)];
      rmSync(target, { force: true, recursive: true });
      if (existsSync(source))
        cpSync(source, target, { recursive: true, filter: (path) => !path.endsWith(".tmp") });
    }
  }
}

/** Starts the members from a saved state, and lets a new host join them. */
async function measure(lab: Lab, state: string, newcomer: string): Promise<Sample> {
  const untilListing = (node: string, count: number): Promise<unknown> =>
    lab.waitFor(
      `${node} to list ${count} members`,
      async () => (await lab.mesh(node)).members.length === count,
      { deadlineMs: 180_000, everyMs: 50 },
    );
  const mean = (of: "seconds" | "residentMB"): number =>
    nodes.reduce((sum, node) => sum + daemonCost(lab, node)[of], 0) / nodes.length;
  copyAll(lab, state, ".");
  await lab.start("n1");
  await untilListing("n1", 3);
  const start = daemonCost(lab, "n1").seconds;
  await Promise.all(["n2", "n3"].map((node) => lab.start(node)));
  await new LabCluster(lab).formed(nodes);
  await delay(settleMs);
  const [settling, memory] = [mean("seconds") - start, mean("residentMB")];

  await lab.add(newcomer, { bare: true });
  const begin = performance.now();
  await lab.start(newcomer);
  // A member's own admission is the newest decision, so the member has the whole journal when it lists itself.
  await untilListing(newcomer, 4);
  const [joining, joinWait] = [daemonCost(lab, newcomer).seconds, (performance.now() - begin) / 1000];
  await Promise.all([lab.kill(newcomer, "daemon"), stopAll(lab)]);
  return { start, settling, memory, joining, joinWait };
}

export const bench: Bench = {
  name: "decade",
  about: "start, memory and joining after ten years of changes and decisions, against the first day",
  runs: 2,
  warmUps: 0,
  async open(say) {
    await using stack = new AsyncDisposableStack();
    const lab = stack.adopt(await Lab.up("bench-decade", { nodes: 3 }), (one) => one.down());
    const cluster = new LabCluster(lab);
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await cluster.settled("n1");
    const openAll = () => Promise.all(nodes.map((node) => StoppedMember.open(lab, node)));
    const save = async (state: string): Promise<void> => {
      await stopAll(lab);
      // Closing the store writes its log into the file.
      for (const member of await openAll()) member.close();
      copyAll(lab, ".", state);
    };
    await save("first-day");
    const members = await openAll();
    await replay(members, say);
    say(`the journal has ${await replayJournal(members)} records`);
    for (const member of members) member.close();
    // This start derives the events and the cache of the journal, which real members have built up over the years.
    await Promise.all(nodes.map((node) => lab.start(node)));
    await cluster.formed(nodes);
    say(`the first start, which has no cache, took ${daemonCost(lab, "n1").seconds} s of processor time`);
    await save("tenth-year");

    // All comparisons share the samples of a turn.
    const samples = new Map<string, Sample>();
    const turnsOf = (state: string, figure: keyof Sample): (() => Promise<number>) => {
      let turn = 0;
      return async () => {
        turn += 1;
        const sample = samples.get(`${state} ${turn}`) ?? (await measure(lab, state, `n${4 + samples.size}`));
        samples.set(`${state} ${turn}`, sample);
        return sample[figure];
      };
    };
    const comparisons = (Object.keys(figures) as (keyof Sample)[]).map(
      (figure): Comparison => ({
        ...figures[figure],
        reference: "the first day",
        ours: turnsOf("tenth-year", figure),
        theirs: turnsOf("first-day", figure),
      }),
    );
    const kept = stack.move();
    return { comparisons, dispose: () => kept.disposeAsync() };
  },
};
