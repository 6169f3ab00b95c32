// A network that loses packets or carries them one way only, and processes that stand still. Real Ceph.
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Health, JournalEntry } from "#features/monitoring/status/contract.ts";
import { completedWrites } from "#test/lab/support/checked-data.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { type Watched, watchWhile } from "#test/lab/support/watch-lease.ts";

const lossMs = 15_000;

interface Monitors {
  readonly quorum: readonly number[];
  readonly quorum_leader_name: string;
  readonly monmap: { readonly election_strategy: number };
}

interface Detour {
  readonly quorum: number;
  readonly byRank: boolean;
  readonly up: number;
  /** The primary affinities in steps, in the order of the OSDs. */
  readonly affinities: readonly number[];
  /** How many of the operator's affinities are saved in the monitors. */
  readonly saved: number;
}

interface OsdDump {
  readonly osds: readonly { readonly osd: number; readonly up: number; readonly primary_affinity: number }[];
}

/** Ceph stores a primary affinity as a whole number of steps. This many steps are an affinity of 1. */
const fullAffinity = 65_536;
const affinitiesOf = (osds: OsdDump["osds"]): number[] =>
  osds.map(({ primary_affinity }) => Math.round(primary_affinity * fullAffinity));

labSuite("three hosts on a bad network", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("network"));
  });
  afterAll(async () => {
    await lab?.down();
  });

  const othersThan = (...without: string[]): string[] => trio.filter((node) => !without.includes(node));

  /** Written on one side of the journal and read on the other: the same decisions in the same order. */
  async function oneJournal(nodes: readonly string[]): Promise<JournalEntry[]> {
    return lab.waitFor(
      "all to have the same journal",
      async (note) => {
        const heads = [...(await cluster.meshes(nodes)).values()].map(
          ({ lease }) => lease.lastDecision?.number,
        );
        note(heads);
        return new Set(heads).size === 1 ? cluster.journal(nodes[0] ?? "n1") : undefined;
      },
      minutes(2),
    );
  }

  /** No epoch had two holders, and there was one cluster. */
  function expectOne(watched: Watched): void {
    for (const [epoch, holders] of watched.holders) expect([epoch, holders.size]).toEqual([epoch, 1]);
    expect(watched.clusters.size).toBe(1);
  }

  /** Until each of these says this of broken links. */
  async function untilLinks(nodes: readonly string[], texts: readonly unknown[]): Promise<void> {
    for (const node of nodes) {
      const said = (): Promise<string[]> => conditionTexts(lab, node, "LINK_BROKEN");
      await expect.poll(said, { timeout: 60_000, interval: 500, message: node }).toEqual(texts);
    }
  }

  /** Waits for what a broken link changes in Ceph, and for what it must not change. */
  async function untilDetour(node: string, expected: Detour): Promise<void> {
    await cluster.waitForCeph(
      node,
      `Ceph to report ${JSON.stringify(expected)}`,
      async (query, note) => {
        const { quorum, monmap } = await query<Monitors>("quorum_status");
        const { osds } = await query<OsdDump>("osd", "dump");
        const saved = await query<object>("config-key", "dump", "microceph/primary-affinity/");
        const actual: Detour = {
          quorum: quorum.length,
          byRank: monmap.election_strategy === 1,
          up: osds.filter(({ up }) => up === 1).length,
          affinities: affinitiesOf(osds),
          saved: Object.keys(saved).length,
        };
        note(actual);
        return isDeepStrictEqual(actual, expected);
      },
      { ...minutes(2.5), everyMs: 500 },
    );
  }

  async function decide(node: string, key: string): Promise<void> {
    const reply = await lab.api(node, "PUT", `/1.0/settings/${key}`, { value: "said" });
    expect(reply.status, JSON.stringify(reply.body)).toBe(200);
  }

  async function whole(nodes: readonly string[]): Promise<void> {
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await cluster.healthy("n1");
    expect(await cluster.object("n2", "data", "before")).toBe("written when all was well");
  }

  it("stay one cluster and admit a node while one of them loses a third of its packets", async () => {
    const { name: holder } = await cluster.holder("n1");
    const [lossy = ""] = othersThan(holder);
    const sound = othersThan(lossy);
    await cluster.run(holder, "mesh", "admission", "auto");
    await lab.add("n4", { bare: true });
    await lab.loss(lossy, 30);
    const { watched } = await watchWhile(lab, trio, async () => {
      const since = performance.now();
      await lab.start("n4");
      await cluster.put(holder, "data", "lossy", "written while packets were lost");
      await lab.waitFor(
        "the new node to be a member",
        async (note) => {
          const { self } = await lab.mesh("n4");
          note(self);
          return self.state === "member";
        },
        minutes(4),
      );
      // The fault itself lasts so long; nothing is waited for.
      await delay(Math.max(0, lossMs - (performance.now() - since)));
      // It may be suspected now and then, and still counts as alive again.
      await lab.waitFor(
        `${lossy} to be alive for the others`,
        async (note) => {
          const meshes = await cluster.meshes(sound);
          const states = [...meshes.values()].map(
            ({ members }) => members.find(({ name }) => name === lossy)?.presence,
          );
          note(states);
          return states.every((state) => state === "alive");
        },
        minutes(2),
      );
    });
    expectOne(watched);
    for (const node of sound) {
      const [other = ""] = sound.filter((name) => name !== node);
      expect(watched.presence.get(`${node} says ${other} failed`) ?? 0).toBe(0);
    }
    await lab.heal();
    await whole([...trio, "n4"]);
    const admitted = (await oneJournal([...trio, "n4"])).filter(({ kind, state }) => {
      return kind === "member.admit" && state === "done";
    });
    expect(admitted).toHaveLength(4);
    expect(await cluster.object("n4", "data", "lossy")).toBe("written while packets were lost");
  });

  it("have one leader and write every copy on a one-way link, and then restore the operator's affinities", async () => {
    const { name: holder } = await cluster.holder("n1");
    // One end is the monitors' leader.
    const { quorum_leader_name: leader } = await cluster.cephJson<Monitors>(holder, "quorum_status");
    const [deaf = "", third = ""] = othersThan(holder).sort(
      (a, b) => Number(b === leader) - Number(a === leader),
    );
    // One end keeps Ceph's default affinity. The operator has lowered the other two.
    const osdOf = async (host: string): Promise<number> =>
      Number(await cluster.ceph(third, "osd", "ls-tree", host));
    const preferred = await osdOf(third);
    await cluster.ceph(third, "osd", "primary-affinity", `osd.${preferred}`, "0.25");
    await cluster.ceph(third, "osd", "primary-affinity", `osd.${await osdOf(deaf)}`, "0.3");
    const { osds } = await cluster.cephJson<OsdDump>(third, "osd", "dump");

    await lab.cutOneWay(holder, deaf);
    // The writes start before anything has adapted to the fault. Each OSD is the usual primary of some objects.
    const writeFrom = (node: string): Promise<number> =>
      completedWrites(lab, node, "data", { count: 64, timeoutMs: 90_000 });
    const firstWrites = writeFrom(third);
    const { watched } = await watchWhile(lab, trio, async () => {
      await decide(third, "test.one-way");
      // The way back is open, so packets arrive; nothing that needs an answer does.
      await lab.waitFor(
        `${holder} or ${deaf} to notice`,
        async (note) => {
          const meshes = await cluster.meshes([holder, deaf]);
          const states = [...meshes.values()].flatMap(({ members }) =>
            members.map(({ presence }) => presence),
          );
          note(states);
          return states.some((state) => state !== "alive");
        },
        minutes(2),
      );
      await cluster.holder(third);
    });
    expectOne(watched);
    await untilLinks(trio, [expect.stringContaining([holder, deaf].sort().join(" cannot reach "))]);
    expect([await firstWrites, await writeFrom(deaf), await writeFrom(holder)]).toEqual([64, 64, 64]);
    // The temporary affinities differ from 0 and 1 by one step.
    const temporary = osds.map(({ osd }) => (osd === preferred ? fullAffinity - 1 : 1));
    await untilDetour(third, { quorum: 3, byRank: false, up: 3, affinities: temporary, saved: 2 });
    // The remedy that the condition names.
    await lab.cut(deaf);
    await cluster.put(third, "data", "one-way", "written meanwhile");
    await untilLinks([holder, third], []);
    // Each daemon must know from its disk what to restore, also under another leader.
    const last = await cluster.holder(third, ({ name }) => name !== deaf);
    for (const node of trio) await lab.kill(node, "daemon");
    await lab.heal();
    await Promise.all(othersThan(last.name).map((node) => lab.start(node)));
    await cluster.holder(deaf, ({ name, epoch }) => name !== last.name && epoch > last.epoch);
    await lab.start(last.name);
    await untilLinks(trio, []);
    await untilDetour(third, { quorum: 3, byRank: true, up: 3, affinities: affinitiesOf(osds), saved: 0 });
    await whole([...trio, "n4"]);
    await oneJournal(trio);
    expect(await cluster.object(deaf, "data", "one-way")).toBe("written meanwhile");
    await cluster.put(holder, "data", "one-way", "written after it");
    expect(await cluster.object(deaf, "data", "one-way")).toBe("written after it");
  });

  it("go on when an etcd stands still, say so, and have it back when it runs again", async () => {
    const { name: holder, epoch } = await cluster.holder("n1");
    const [witness = ""] = othersThan(holder);
    await lab.pause(holder, "etcd");
    const { watched } = await watchWhile(lab, trio, async () => {
      const next = await cluster.holder(witness, ({ name }) => name !== holder);
      expect(next.epoch).toBeGreaterThan(epoch);
      await lab.waitFor(
        `${holder} to say that its etcd does not answer`,
        async (note) => {
          const { conditions } = (await lab.get(holder, "/1.0/health")) as Health;
          note(conditions);
          return conditions.some(({ code }) => code === "VOTER_SILENT");
        },
        minutes(1),
      );
    });
    expectOne(watched);
    await lab.resume(holder, "etcd");
    await lab.waitFor(
      `${holder} to be a sound voter again`,
      async (note) => {
        const { conditions } = (await lab.get(holder, "/1.0/health")) as Health;
        note(conditions);
        return !conditions.some(({ code }) => code === "VOTER_SILENT");
      },
      minutes(1),
    );
    await whole([...trio, "n4"]);
    await oneJournal(trio);
  });

  it("say so when a monitor stands still, and when a daemon does, and recover", async () => {
    const { name: holder } = await cluster.holder("n1");
    const [monitor = "", daemon = ""] = othersThan(holder);
    await lab.pause(monitor, "ceph-mon");
    await lab.waitFor(
      "status to tell two of three monitors",
      async (note) => {
        const { health } = await lab.cephStatus(holder);
        note(health?.monitors);
        return health?.monitors.inQuorum === 2 && health.monitors.total === 3;
      },
      minutes(2),
    );
    await lab.pause(daemon, "daemon");
    await lab.waitFor(
      `${holder} to find ${daemon} failed`,
      async (note) => {
        const { conditions } = (await lab.get(holder, "/1.0/health")) as Health;
        note(conditions);
        return conditions.some(({ code, text }) => code === "MEMBER_FAILED" && text.includes(daemon));
      },
      minutes(2),
    );
    await cluster.put(holder, "data", "still", "written while two stood still");
    await lab.resume(monitor, "ceph-mon");
    await lab.resume(daemon, "daemon");
    await whole([...trio, "n4"]);
    const { conditions } = (await lab.get(holder, "/1.0/health")) as Health;
    expect(conditions.map(({ code }) => code)).not.toContain("MEMBER_FAILED");
    expect(await cluster.object(daemon, "data", "still")).toBe("written while two stood still");
  });
});
