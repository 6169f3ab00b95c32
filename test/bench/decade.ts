// What ten years of changes to the document cost a daemon. The years are replayed into the state of three real members
// by the product's own store and synchronisation, and the daemons then start from that state and from the first day's.
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { initialState, stateEntry } from "../../src/features/protection/backup/targets/stored-targets.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { daemonCost } from "../lab/support/daemon-cost.ts";
import { Lab } from "../lab/support/lab.ts";
import { StoppedMember, stateDirOf } from "../lab/support/stopped-member.ts";
import { synchronise } from "../unit/state/document/fixture.ts";
import type { Bench } from "./bench.ts";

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

export const bench: Bench = {
  name: "decade",
  about: "memory and start of a daemon after ten years of changes to the document, against its first day",
  runs: 3,
  warmUps: 0,
  async open(say) {
    await using stack = new AsyncDisposableStack();
    const lab = stack.adopt(await Lab.up("bench-decade", { nodes: 3 }), (one) => one.down());
    const cluster = new LabCluster(lab);
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await cluster.settled("n1");
    const stopAll = () => Promise.all(nodes.map((node) => lab.kill(node, "daemon")));
    const copyAll = (from: string, to: string): void => {
      for (const directory of nodes.map((node) => stateDirOf(lab, node))) {
        for (const suffix of ["-wal", "-shm"]) rmSync(join(directory, to + suffix), { force: true });
        copyFileSync(join(directory, from), join(directory, to));
      }
    };
    const openAll = () => Promise.all(nodes.map((node) => StoppedMember.open(lab, node)));
    await stopAll();
    // Closing the store writes its log into the file.
    for (const member of await openAll()) member.close();
    copyAll("state.db", "first-day.db");
    const members = await openAll();
    await replay(members, say);
    for (const member of members) member.close();
    copyAll("state.db", "tenth-year.db");

    const memory = new Map<string, number>();
    const startFrom = async (file: string): Promise<number> => {
      await stopAll();
      copyAll(file, "state.db");
      await lab.start("n1");
      await lab.waitFor("n1 to answer as a member", async () => (await lab.mesh("n1")).members.length === 3, {
        deadlineMs: 60_000,
        everyMs: 20,
      });
      const { seconds } = daemonCost(lab, "n1");
      await Promise.all(["n2", "n3"].map((node) => lab.start(node)));
      await cluster.formed(nodes);
      await delay(settleMs);
      memory.set(file, daemonCost(lab, "n1").residentMB);
      return seconds;
    };
    const common = { reference: "the first day", aim: 1.2 };
    const kept = stack.move();
    return {
      comparisons: [
        {
          ...{ ...common, title: "start, processor time", unit: "s" },
          ours: () => startFrom("tenth-year.db"),
          theirs: () => startFrom("first-day.db"),
        },
        {
          ...{ ...common, title: "resident memory after the last start", unit: "MB" },
          ours: async () => memory.get("tenth-year.db") ?? Number.NaN,
          theirs: async () => memory.get("first-day.db") ?? Number.NaN,
        },
      ],
      dispose: () => kept.disposeAsync(),
    };
  },
};
