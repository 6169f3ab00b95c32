import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { defaultTimers } from "#state/etcd/etcd-arguments.ts";
import { replaceRaftLeader } from "#state/etcd/replace-raft-leader.ts";
import { addLearner, promoteLearner } from "#state/etcd/voters.ts";
import { EtcdCluster, type EtcdHost, until } from "#test/support/etcd-cluster.ts";

const cluster = new EtcdCluster(defaultTimers);
const hosts = [1, 2, 3].map((number) => cluster.host(number));
const [n1, n2, n3] = hosts as [EtcdHost, EtcdHost, EtcdHost];
const patience = { deadlineMs: 20_000 };

const replace = (gone: EtcdHost, host: EtcdHost, isAlive = true) =>
  replaceRaftLeader(gone.handle, {
    etcd: host.client,
    campaign: (member) => host.process.campaign(member),
    isAlive: () => isAlive,
    sleep,
  });
const write = (host: EtcdHost) =>
  host.client.txn({ compare: [], success: [{ do: "put", key: "/x", value: "1" }], failure: [] }, patience);

beforeAll(async () => {
  await n1.start("new", []);
  for (const [index, host] of [n2, n3].entries()) {
    const members = hosts.slice(0, index + 2);
    for (const other of members.slice(0, -1)) await other.sockets.setVoters(members);
    await addLearner(n1.client, host.handle, patience);
    await host.start("existing", members);
    await promoteLearner(n1.client, host.handle, patience);
  }
  await until("n3 knows that it votes", async () => !(await n3.client.status(patience)).learner);
}, 60_000);
afterAll(() => cluster.stop());

test("the failure of a follower starts no election", async () => {
  expect(await replace(n3, n2)).toBe(false);
  expect(await replace(n3, n1)).toBe(false);
});

test("a voter that is cut off starts no election, which would depose the leader later", async () => {
  expect(await replace(n1, n2, false)).toBe(false);
});

test("the remaining voters replace a failed Raft leader without waiting for the election timeout", async () => {
  await n1.kill();
  expect(await Promise.all([replace(n1, n2), replace(n1, n3)])).toContain(true);
  await write(n2);
  const logs = [n2, n3].map(({ dir }) => readFileSync(join(dir, "etcd.log"), "utf8")).join("");
  expect(logs).toMatch(/received MsgTimeoutNow.*became leader/s);
  expect(logs).not.toContain("became pre-candidate");
}, 30_000);

test("two remaining voters keep their leader while one of them is blocked, as it is by a slow flush", async () => {
  const { leader, member, term } = await n2.client.status();
  const follower = leader === member ? n3 : n2;
  const { pid } = follower.process;
  if (pid === null) throw new Error("the follower's etcd is not running");
  process.kill(pid, "SIGSTOP");
  await sleep(2_500);
  process.kill(pid, "SIGCONT");
  await write(follower);
  expect(await n2.client.status()).toMatchObject({ leader, term });
}, 30_000);
