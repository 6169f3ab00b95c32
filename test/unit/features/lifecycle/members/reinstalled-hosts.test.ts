import { describe, expect, it } from "vitest";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import { type StoreIdentity, unidentified } from "#ceph/disks/store-identity.ts";
import { findDisksOfOthers } from "#features/lifecycle/members/found-disks.ts";
import { removeMemberJob } from "#features/lifecycle/members/member-removal.ts";
import { movedDiskConditions, movedDisks } from "#features/lifecycle/members/reinstalled-hosts.ts";
import { chooseReinstalled, takeBack, takeBackJob } from "#features/lifecycle/members/take-back.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { SimDocument, SimJournal } from "#test/sim/life/records.ts";

const uuidOf = (osd: number): string => `00000000-0000-4000-8000-00000000000${osd}`;
const plain = (osd: number, part = "main"): StoreIdentity =>
  ({ ...unidentified, label: { osdUuid: uuidOf(osd), part } }) as StoreIdentity;
const encrypted = (osd: number): StoreIdentity => ({ ...unidentified, luks: luksUuidOf(uuidOf(osd), "osd") });
const { signal } = new AbortController();

/** The offline member n2 had osd.1 and osd.2. The cluster is seen from `host`, which has these devices and OSDs. */
function clusterWith(name: string, devices: readonly (StoreIdentity | null)[], own: readonly number[] = []) {
  const [document, journal] = [new SimDocument(), new SimJournal(() => 0)];
  const [former, host] = [journal.admit("n2"), journal.admit(name)];
  const publish = (peer: PeerId, facts: object): void =>
    document.publish(peer, { ...document.view().nodes[peer], ...facts } as never);
  const listing = (osds: readonly number[]) => ({ osds: osds.map((osd) => ({ osd, uuid: uuidOf(osd) })) });
  publish(former.id, { name: "n2", ...listing([1, 2]) });
  publish(host.id, { name, ...listing(own) });
  const state = { presence: "failed", scans: 0, now: 0, osds: new Map<number, { up: boolean }>() };
  const stored = new Map<string, unknown>();
  const cluster = {
    ...{ document, journal, self: host.id, cephView: state, presence: { stateOf: () => state.presence } },
    deps: {
      store: Object.assign(stored, { put: stored.set }),
      disks: () => [],
      steadyNow: () => state.now,
      onDisks: async () => undefined,
    },
    reconcilers: {
      report: ({ key }: FactKind, value: unknown) => publish(host.id, { [key]: value }),
    },
  } as unknown as MemberContext;
  const finder = findDisksOfOthers(cluster, async () => {
    state.scans += 1;
    return [...devices];
  });
  return {
    ...{ cluster, document, journal, former, host, state, publish },
    adopt: (osds: readonly number[]) => publish(host.id, listing(osds)),
    async texts(): Promise<string[]> {
      await finder.run(signal);
      return movedDiskConditions(cluster, movedDisks(cluster)).map(({ code, text }) => `${code} ${text}`);
    },
  };
}

const offer = /^HOST_REINSTALLED n2 was reinstalled\. Take it back\?.*take-back n2$/;
const both = [plain(1), plain(2)];

describe("disks of an offline member on another member", () => {
  it.each<[string, string, StoreIdentity[], number[], RegExp | null]>([
    ["its name and all disks", "n2", both, [], offer],
    ["encrypted disks", "n2", [encrypted(1), encrypted(2)], [], offer],
    ["disks that are adopted already", "n2", [], [1, 2], offer],
    ["its name, its disks and a new disk", "n2", both, [7], offer],
    ["its name and one disk", "n2", [plain(1)], [], /^HOST_REINSTALLED .* lacks osd\.2.* --yes$/],
    ["another name and all disks", "nas", both, [], /^HOST_REINSTALLED n2 was reinstalled as nas\./],
    ["another name and one disk", "nas", [plain(1)], [], /^DISKS_MOVED .*osd\.1 .*disk adopt$/],
    ["another name and disks of its own", "nas", both, [7], /^DISKS_MOVED /],
    ["its name alone", "n2", [], [], null],
    ["its name and a disk of another cluster", "n2", [plain(9), encrypted(8)], [], null],
    ["its name and only a DB device", "n2", [plain(1, "bluefs db")], [], null],
  ])("a host with %s", async (_, name, devices, own, expected) => {
    expect(await clusterWith(name, devices, own).texts()).toEqual(
      expected ? [expect.stringMatching(expected)] : [],
    );
  });

  it("count as moved if the two members were ever online together", async () => {
    const { state, texts } = clusterWith("n2", both);
    state.presence = "alive";
    expect(await texts()).toEqual([]);
    expect(state.scans).toBe(0);
    state.presence = "failed";
    expect(await texts()).toEqual([expect.stringMatching(/^DISKS_MOVED /)]);
    await texts();
    expect(state.scans).toBe(1);
  });

  it("are read again after a failed read, at growing intervals", async () => {
    const devices = [plain(1), null];
    const { state, texts } = clusterWith("n2", devices);
    for (; state.now < 70_000; state.now += 5_000) await texts();
    expect(state.scans).toBe(3);
    devices[1] = plain(2);
    expect(await texts()).toEqual([expect.stringMatching(offer)]);
    state.now += 86_400_000;
    await texts();
    expect(state.scans).toBe(4);
  });

  it.each<[string, (world: ReturnType<typeof clusterWith>) => unknown]>([
    ["is online", ({ state }) => Object.assign(state, { presence: "alive" })],
    ["is only suspect", ({ state }) => Object.assign(state, { presence: "suspect" })],
    ["still runs an OSD", ({ state }) => state.osds.set(1, { up: true })],
    ["is revoked", ({ journal, former }) => journal.record(expelKind, { peer: former.id, leaving: "dead" })],
  ])("are not offered while the former member %s", async (_, change) => {
    const world = clusterWith("n2", both);
    expect(await world.texts()).toHaveLength(1);
    change(world);
    expect(movedDisks(world.cluster)).toEqual([]);
    expect(() => chooseReinstalled(world.cluster, world.former.id, true)).toThrow("does not recognise");
  });
});

describe("taking a host back", () => {
  it("needs consent to remove a missing disk", async () => {
    const { cluster, texts } = clusterWith("n2", [plain(1)]);
    await texts();
    expect(() => chooseReinstalled(cluster, "n2", false)).toThrow("n2 lacks osd.2");
    expect(chooseReinstalled(cluster, "n2", true)).toMatchObject({ found: [1], missing: [2] });
  });

  const line = (osd: number, report: string): Json => ({ osd, path: "", report, error: "it has failed" });
  it.each<[string, Json[][], string]>([
    ["a disk cannot be opened", [[line(1, "Found")]], "n2 cannot open osd.2"],
    ["an adoption fails", [[line(1, "Found"), line(2, "Found")], [line(2, "Failure")]], "it has failed"],
    ["an OSD stays down", [[line(1, "Found"), line(2, "Found")], []], "osd.1, osd.2 did not start"],
  ])("changes no setting and removes nothing if %s", async (_, reports, error) => {
    const { document, run } = jobWith(() => reports.shift() ?? []);
    const { changes } = document;
    await expect(run()).rejects.toThrow(error);
    expect([document.changes, reports]).toEqual([changes, []]);
  });

  it("cancels the former member's removal before the host adopts a disk", async () => {
    const seen: unknown[] = [];
    const { document, former, run } = jobWith(() => {
      const { labels, removals } = document.view();
      seen.push([labels[former.id]?.leaving, Object.keys(removals)]);
      return [line(1, "Found"), line(2, "Found")];
    });
    document.setRemoval(uuidOf(1), { osd: 1, mode: "fewer-copies" });
    document.setLabels(former.id, { leaving: "dead" });
    await expect(run()).rejects.toThrow("did not start");
    expect(seen).toEqual([
      ["dead", [uuidOf(1)]],
      [undefined, []],
    ]);
  });

  it("transfers nothing to a host that only claims to run the OSDs", async () => {
    const { cluster, document, former, host, state, adopt, run } = jobWith(() => []);
    adopt([1, 2]);
    for (const osd of [1, 2]) state.osds.set(osd, { up: true });
    const osds = [
      { id: 1, host: host.handle },
      { id: 2, host: former.handle },
    ];
    Object.assign(cluster.deps, { cephNode: { commands: { osdTree: async () => ({ osds }) } } });
    const { changes } = document;
    await expect(run()).rejects.toThrow("Ceph does not list osd.2 on n2");
    expect(document.changes).toBe(changes);
  });

  it.each<[string, boolean, number[], string]>([
    ["does not answer", false, [1, 2], "the reinstalled n2 does not answer"],
    ["has lost an adopted disk", true, [1], "n2 lacks osd.2"],
  ])("removes no disk after a restart if the host %s", async (_, isHostAlive, adopted, error) => {
    for (const isPrepared of [false, true]) {
      const { cluster, document, former, host, publish, adopt, run } = jobWith(() => []);
      adopt(adopted);
      publish(former.id, { updatedAt: "2026-02-01T00:00:00Z" });
      publish(host.id, { updatedAt: "2026-01-01T00:00:00Z" });
      if (!isHostAlive) Object.assign(cluster, { self: cluster.journal.members().keys().toArray().at(-1) });
      const removal = isPrepared ? { peer: former.id, name: "n2", leaving: "dead", wished: false } : null;
      await expect(run({ wasVoter: false, removal })).rejects.toThrow(error);
      expect(document.view().removals).toEqual({});
    }
  });

  it("completes the removal if the document has forgotten the member before the journal has", async () => {
    const { cluster, daemon, document, journal, former, tools } = jobWith(() => []);
    Object.assign(cluster.deps, { cephNode: { commands: null } });
    document.forget(former.id);
    daemon.events.next = async () => journal.remove(former.id);
    const memory = { peer: former.id, name: "n2", leaving: "dead", wished: true };
    const request = { node: former.id, dead: true, force: false };
    expect(await removeMemberJob.run(daemon as never, request, { ...tools, memory })).toEqual({
      name: "n2",
      id: former.id,
    });
  });

  it("returns the running job for a repeated request, also once the offer has ended", () => {
    const { cluster, journal, former, request } = jobWith(() => []);
    const job = { id: "first", kind: takeBackJob.kind, state: "running", request, result: null };
    const repeat = () =>
      takeBack({ node: "n2", consent: false }, { cluster, daemon: { jobs: { list: () => [job] } } } as never);
    expect(repeat()).toMatchObject({ id: "first" });
    journal.remove(former.id);
    expect(repeat()).toMatchObject({ id: "first" });
    job.state = "failure";
    expect(repeat).toThrow("does not recognise");
  });

  it("succeeds without a change on every member, but only once the job has completed all steps", async () => {
    let keyRequests = 0;
    const { cluster, daemon, document, journal, former, host, tools, adopt, run } = jobWith(() => {
      // The job is about to replace a key, which is its last step.
      expect(() => repeat("n2")).toThrow("does not recognise");
      keyRequests += 1;
      return [];
    });
    const start = (job: typeof takeBackJob, input: Json) =>
      job.run(daemon as never, input, { ...tools, memory: null });
    // This member has no record of the job.
    const repeat = (node: string): unknown =>
      takeBack({ node, consent: false }, { cluster, start, daemon: { jobs: { list: () => [] } } } as never);
    adopt([1, 2]);
    expect(() => repeat(host.id)).toThrow("does not recognise");
    journal.remove(former.id);
    document.forget(former.id);
    expect(await run({ wasVoter: false })).toMatchObject({ warnings: [] });
    expect(keyRequests).toBeGreaterThan(0);

    const { changes } = document;
    expect(await repeat("n2")).toEqual({ name: "n2", osds: [1, 2], warnings: [], unchanged: true });
    expect(document.changes).toBe(changes);

    document.setLabels(host.id, { name: "nas" });
    for (const node of ["nas", host.id, former.id, former.handle])
      expect(await repeat(node)).toMatchObject({ name: "nas", unchanged: true });
    expect(() => repeat("n1")).toThrow("does not recognise");
    expect(() => repeat("n9")).toThrow("no node matches");
    adopt([]);
    expect(() => repeat("nas")).toThrow("does not recognise");
  });
});

/** The job that takes n2 back with both disks. `nextReport` answers each request to adopt disks. */
function jobWith(nextReport: () => Json[]) {
  const world = clusterWith("n2", both);
  const { cluster, journal, former, host, state } = world;
  journal.admit("n1");
  const inject = async ({ method }: { method: string }): Promise<Json> => {
    const metadata = method === "POST" ? { id: "" } : { state: "success", result: { report: nextReport() } };
    return { body: { type: "sync", metadata } } as Json;
  };
  Object.assign(cluster, { wake: () => undefined });
  Object.assign(cluster.deps, { inject });
  Object.assign(cluster.cephView, { refresh: () => undefined });
  const next = async (): Promise<void> => {
    state.now += 10_000;
  };
  const membership = { lifecycle: { state: "member" } };
  const daemon = {
    cluster,
    membership,
    events: { next },
    settled: () => undefined,
    steadyNow: () => state.now,
  };
  const request = {
    former: { ...former, name: "n2" },
    host: { ...host, name: "n2" },
    osds: [1, 2],
    missing: [],
  };
  const tools = { id: "", signal, remember: () => undefined, report: () => undefined };
  const run = (memory: Json = null) => takeBackJob.run(daemon as never, request, { ...tools, memory });
  return { ...world, daemon, request, tools, run };
}
