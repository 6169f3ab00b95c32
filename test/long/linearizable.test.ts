// Lease and journal on three real etcds that are killed, paused and cut off, judged by what their callers saw.
import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import type { EtcdApi } from "#state/etcd/etcd-api.ts";
import { Decider } from "#state/journal/decider.ts";
import { headKey } from "#state/journal/keys.ts";
import { LeaseKeeper } from "#state/lease/lease-keeper.ts";
import { EtcdCluster, type EtcdHost, quiet, until } from "#test/support/etcd-cluster.ts";
import { JournalHistory } from "#test/support/journal-history.ts";
import { key } from "#test/support/journal-records.ts";
import { MemoryCopy } from "#test/support/memory-copy.ts";
import { Random } from "#test/support/virtual-time.ts";

const seed = Number(process.env.SIM_SEED ?? randomInt(2 ** 31));

/** Decides all the time while it has the lease, and reads the journal's head while it has not. */
function runVoter(host: EtcdHost, etcd: EtcdApi, signal: AbortSignal) {
  const lease = new LeaseKeeper(
    { self: host.peer, ttlSeconds: 2 },
    { etcd, now: () => performance.now(), log: quiet },
  );
  const decider = new Decider(
    { cluster: key.id, generation: 1 },
    {
      etcd,
      lease,
      copy: new MemoryCopy(),
      clusterKey: () => key,
      sign: signWithClusterKey,
      now: Date.now,
      log: quiet,
    },
  );
  let decided = 0;
  const decide = async (): Promise<void> => {
    await decider.restampOpen();
    const { id } = await decider.open({ kind: "test.step", body: decided, agent: null, reason: "next" });
    await decider.close(id, "done", { reason: "at once" });
    decided += 1;
  };
  const work = async (): Promise<void> => {
    lease.start();
    while (!signal.aborted) {
      await (lease.held() ? decide() : etcd.range(headKey)).catch((error: unknown) => {
        if (!isMicrocephError(error)) throw error;
      });
      await delay(10);
    }
    await lease.stop();
  };
  return { host, lease, decided: () => decided, ended: work() };
}

/** Brings a fault about; the result ends it. */
type Fault = (host: EtcdHost, all: readonly EtcdHost[]) => Promise<() => unknown>;

const kill: Fault = async (host, all) => {
  await host.kill();
  return () => host.start("existing", all);
};
const pause: Fault = async ({ process: { pid } }) => {
  if (pid === null) throw new Error("etcd does not run");
  process.kill(pid, "SIGSTOP");
  return () => process.kill(pid, "SIGCONT");
};
const cut: Fault = async (host, all) => {
  const others = all.filter((other) => other !== host);
  await Promise.all(all.map((one) => one.sockets.setVoters(one === host ? [] : others)));
  return () => Promise.all(all.map((one) => one.sockets.setVoters(all)));
};
const killAll: Fault = async (_host, all) => {
  await Promise.all(all.map((one) => one.kill()));
  await Promise.all(all.map((one) => one.start("existing", all)));
  return () => undefined;
};

async function threeVoters() {
  const cluster = new EtcdCluster();
  const stop = new AbortController();
  onTestFinished(() => cluster.stop());
  const hosts = [1, 2, 3].map((number) => cluster.host(number));
  await Promise.all(hosts.map((host) => host.start("new", hosts)));
  const history = new JournalHistory();
  const voters = hosts.map((host) => runVoter(host, history.recording(host.client), stop.signal));
  onTestFinished(async () => {
    stop.abort();
    await Promise.all(voters.map(({ ended }) => ended));
  });
  const decided = (): number => voters.reduce((sum, voter) => sum + voter.decided(), 0);
  const goesOn = (): Promise<void> => {
    const before = decided();
    return until(`five more decisions, SIM_SEED=${seed}`, () => decided() >= before + 5, 90_000);
  };
  await goesOn();
  return { hosts, history, voters, goesOn };
}

it("lease and journal are linearizable under faults", async () => {
  const { hosts, history, voters, goesOn } = await threeVoters();
  const random = new Random(seed);
  for (const fault of [kill, pause, cut, killAll].flatMap((one) => [one, one, one])) {
    const holder = voters.find(({ lease }) => lease.held()) ?? random.pick(voters);
    // In the middle of a decision, not always just after one.
    await delay(random.between(20, 200));
    const mend = await fault(random.chance(0.7) ? holder.host : random.pick(hosts), hosts);
    await goesOn();
    await mend();
    // As when presence errs about a holder in the middle of its work.
    for (const { peer } of hosts)
      await random
        .pick(voters)
        .lease.revokeHolder(peer)
        .catch(() => undefined);
    await goesOn();
  }
  const calls = history.calls();
  const leases = calls.filter(({ operation }) => operation.do === "take").length;
  const unanswered = calls.filter(({ end }) => end === null).length;
  process.stdout.write(`${calls.length} calls, ${leases} leases, ${unanswered} writes without an answer\n`);
  expect(history.unexplained(), `SIM_SEED=${seed}`).toBeNull();
  expect(leases).toBeGreaterThan(5);
});

it("and are not, for a voter that is cut off and reads without the majority", async () => {
  const { hosts, history, goesOn } = await threeVoters();
  const host = new Random(seed).pick(hosts);
  await host.client.range(headKey);
  await cut(host, hosts);
  await goesOn();
  const local = { range: (name: string) => host.client.range(name, { serializable: true }) };
  expect(history.unexplained()).toBeNull();
  await history.recording(local as EtcdApi).range(headKey);
  expect(history.unexplained()).toMatchObject({ operation: { do: "read" } });
});
