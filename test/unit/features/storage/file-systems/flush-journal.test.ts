import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { flushChangedJournal } from "../../../../../src/features/storage/file-systems/flush-journal.ts";
import { partialMember } from "../../../../support/partial-member.ts";

const flushed = ["fs dump", "tell mds.n1 flush journal"];

/** The member n1. Its metadata server has the state `states.n1`, or is down if it has none. */
async function member(states: Record<string, string>) {
  const directory = await mkdtemp(join(tmpdir(), "flush-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const socket = join(directory, "mds.asok");
  const journal = { events: 40, eventsDuringFlush: 0 };
  const reply = (): Buffer => {
    const counters = { mds_log: { evadd: journal.events, wrpos: 500 * journal.events } };
    const body = Buffer.from(JSON.stringify(states.n1 === "up:standby" ? {} : counters));
    return Buffer.concat([Buffer.of(0, 0, 0, body.length), body]);
  };
  if (states.n1 !== undefined) {
    const server = createServer((client) => client.once("data", () => client.end(reply()))).listen(socket);
    onTestFinished(() => void server.close());
    await once(server, "listening");
  }
  const servers = Object.entries(states).map(([name, state], gid) => [gid, { gid, name, rank: 0, state }]);
  const mdsmap = { fs_name: "shares", metadata_pool: 1, data_pools: [2], info: Object.fromEntries(servers) };
  const commands: string[] = [];
  const run = async (args: readonly string[]) => {
    commands.push(args.join(" "));
    if (args[0] !== "tell") return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
    journal.events += 1 + journal.eventsDuringFlush;
    return { return_code: 0 };
  };
  let now = 0;
  const cephNode = { commands: { run }, deps: { paths: { adminSocket: () => socket } } };
  const [reconciler] = flushChangedJournal(
    partialMember({ handle: "n1", cephView: { answers: true }, deps: { steadyNow: () => now, cephNode } }),
  );
  /** Returns the commands that the run has sent to Ceph. */
  const runAt = async (minute: number): Promise<string[]> => {
    now = minute * 60_000;
    await reconciler?.run(new AbortController().signal);
    return commands.splice(0);
  };
  return { journal, runAt };
}

it("flushes a changed journal every five minutes, and sends Ceph no command while nothing changes", async () => {
  const { journal, runAt } = await member({ n1: "up:active" });
  expect([await runAt(0), await runAt(5)]).toEqual([flushed, []]);
  journal.events += 1;
  expect([await runAt(9), await runAt(10), await runAt(15)]).toEqual([[], flushed, []]);
});

it("flushes again if the journal has changed during a flush", async () => {
  const { journal, runAt } = await member({ n1: "up:active" });
  journal.eventsDuringFlush = 1;
  await runAt(0);
  journal.eventsDuringFlush = 0;
  expect([await runAt(5), await runAt(10)]).toEqual([flushed, []]);
});

it.each<[Record<string, string>, string[]]>([
  [{}, []],
  [{ n1: "up:standby" }, []],
  [{ n1: "up:replay" }, ["fs dump"]],
  [{ n1: "up:active", n2: "up:standby-replay" }, ["fs dump"]],
  [{ n1: "up:standby-replay", n2: "up:active" }, ["fs dump"]],
])("does not flush with the servers %j", async (states, commands) => {
  expect(await (await member(states)).runAt(0)).toEqual(commands);
});
