// Incidents must not advise what is already done, or what does not apply.
import { describe, expect, it, vi } from "vitest";
import type { NodeInventory } from "#api/contract/disks.ts";
import type { OsdForecast } from "#ceph/placement/forecast.ts";
import type { ServiceFacts } from "#features/cluster/services/redundancy.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { spares } from "#features/monitoring/incidents/current.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import type { MemberEvidence } from "#features/monitoring/incidents/evidence-watch.ts";
import * as clusterReport from "#node/member/cluster-report.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { partial } from "#test/support/partial-member.ts";
import { settled } from "#test/support/placement.ts";
import { lossObstacle } from "#web/model/node-loss.ts";
import {
  all,
  type Change,
  check,
  condition,
  crashes,
  disk,
  factsAfter,
  hostDead,
  member,
  monitorsSilent,
  osdDown,
  osdExited,
  quorumLost,
  ref,
  set,
  silent,
  threeHosts,
} from "./scenario.ts";

const incidentsAfter = (...changes: Change[]): Incident[] => deriveIncidents(factsAfter(...changes));

describe("a member whose microcephd refuses to start", () => {
  const majority = all(silent("n2"), silent("n3"), quorumLost(100));

  it.each<[string, string, Change, string]>([
    ["while its Ceph daemons run", "DAEMON_DOWN", silent("n3"), "n3"],
    ["after a reboot", "HOST_DOWN", hostDead(3), "n3"],
    ["with the majority, while Ceph runs", "QUORUM_LOST", majority, "n2 and n3"],
    ["with the majority, after a reboot", "QUORUM_LOST", all(majority, monitorsSilent), "n2 and n3"],
  ])("is traced to its own log %s", (_, code, change, hosts) => {
    const adviceIn = (snap: string | undefined): string | undefined =>
      incidentsAfter(change, set({ snap })).find((one) => one.code === code)?.action.text;
    expect(adviceIn(undefined)).toContain(`run \`journalctl -u microcephd -n 30 --no-pager\` on ${hosts}.`);
    expect(adviceIn("mesh")).toContain(`run \`snap logs -n=30 mesh.daemon\` on ${hosts}.`);
  });
});

describe("the crashes of a replaced disk", () => {
  const replacedAfter =
    (count: number): Change =>
    (facts) => ({ ...facts, formerCrashes: facts.details.RECENT_CRASH?.slice(0, count) ?? [] });

  it("need no action", () => {
    expect(incidentsAfter(crashes("osd.2", 5), replacedAfter(5))).toMatchObject([
      { code: "DAEMON_CRASHED", planned: true, title: expect.stringContaining("has been replaced") },
    ]);
  });

  it.each([
    [2, "osd.2 on n2 has crashed 2 times."],
    [3, "Its OSD has crashed 3 times recently."],
  ])("are not added to %i crashes of the new disk", (count, text) => {
    const incidents = incidentsAfter(crashes("osd.2", 5 + count), replacedAfter(5));
    expect(incidents.filter(({ planned }) => !planned).map(textOf)).toEqual([expect.stringContaining(text)]);
  });
});

describe("a disk that must be kept", () => {
  const needed = disk(3, { fault: "hung-needed" });
  it.each<[string, Change, RegExp]>([
    [
      "has just begun to hang",
      disk(3, { fault: "hung" }),
      /until the cluster has confirmed .* or restart n3\.$/,
    ],
    [
      "hangs while the state of the data is unknown",
      all(osdDown(3, { fault: "hung" }), check("SLOW_OPS")),
      /until the cluster has confirmed .* or restart n3\.$/,
    ],
    ["is needed although nothing else is missing", needed, /only copy .* or restart n3\.$/],
    ["hangs while another host is down", all(needed, hostDead(2)), /only copy .* bring back n2 first\.$/],
    ["hangs while another disk is down", all(needed, osdDown(1)), /only copy .* bring back osd\.1 first\.$/],
  ])("%s", (_, change, advice) => {
    const { action } = incidentsAfter(change).find(({ code }) => code === "DISK_HUNG") ?? {};
    expect(action).toEqual({ text: expect.stringMatching(advice), command: null });
    expect(action?.text).toMatch(/^Do not erase or discard this disk/);
  });
});

describe("the noout flag of a maintenance", () => {
  const flags = (...lines: string[]): Change => check("OSD_FLAGS", "flags set", ...lines);
  const ended = set({ nooutHosts: ["n2"] });

  it.each([
    ["with", ["host n2 has flags noout"]],
    ["without", []],
  ])("needs no action after the maintenance, %s Ceph's details", (_, lines) => {
    expect(incidentsAfter(ended, flags(...lines))).toMatchObject([
      { id: "maintenance:n2", planned: true, action: { text: "No action is needed.", command: null } },
    ]);
  });

  it.each<[string, Change]>([
    ["during", member("n2", { maintenance: true })],
    ["after", ended],
  ])("is left out of the advice for other flags %s the maintenance", (_, change) => {
    const [incident] = incidentsAfter(
      change,
      flags("host n2 has flags noin,noout", "host n1 has flags noout"),
    );
    expect(incident?.action.command).toBe("ceph osd unset-group noin n2 && ceph osd unset-group noout n1");
  });
});

describe("shares at the virtual IP of a failed host", () => {
  function textAfter(smb: Partial<ServiceFacts>, holders: string[], ...changes: Change[]): string {
    const services = [
      { kind: "ingress", title: "ingress", outage: "", nodes: holders.map(ref), movable: [ref("n3").id] },
      {
        kind: "smb",
        title: "SMB gateway",
        outage: "All SMB shares are offline.",
        nodes: [ref("n3")],
        movable: [],
        ...smb,
      },
    ];
    const fault = set({ services, systemDiskFaults: new Map([[ref("n3").id, "errors"]]) });
    const incidents = incidentsAfter(hostDead(3), silent("n3", 10), fault, ...changes);
    return incidents
      .filter(({ id }) => id === "host:n3")
      .map(textOf)
      .join();
  }
  const promise = "starts the SMB gateway, so the shares usually return within seconds";
  const starting = { standbys: [], nodes: [ref("n1")], isStarting: true };

  it.each<[string, Partial<ServiceFacts>]>([
    ["is still on that host", { standbys: ["n1"] }],
    ["has been removed", { standbys: ["n1"], nodes: [], isStarting: true }],
    ["is starting on another host", starting],
  ])("return within seconds while the gateway %s", (_, smb) => {
    const text = textAfter(smb, ["n1", "n3"]);
    expect(text).toContain(promise);
    expect(text).not.toMatch(/ingress|takes over|within \d/);
  });

  it.each<[string, Partial<ServiceFacts>, string[], Change, string]>([
    [
      "no other host has the virtual IP",
      { standbys: [] },
      ["n3"],
      all(),
      "virtual IP service within 11 minutes",
    ],
    ["the gateway is pinned", {}, ["n1", "n3"], all(), "are offline"],
    ["the gateway starts without a virtual IP", starting, [], all(), "are offline"],
    ["the gateway has moved", { standbys: [], nodes: [ref("n1")] }, ["n1", "n3"], all(), "still runs on n1"],
    ["the state of the data is unknown", starting, ["n1", "n3"], set({ snapshot: null }), "is unknown"],
    ["the data is blocked", starting, ["n1", "n3"], osdDown(2), "Reads and writes wait"],
    ["a voter does not vote", starting, ["n1", "n3"], member("n2", { notVoting: true }), "can take over"],
    ["the failover is late", starting, ["n1", "n3"], silent("n3", 130), "overdue"],
  ])("get no such promise if %s", (_, smb, holders, change, part) => {
    const text = textAfter(smb, holders, change);
    expect(text).toContain(part);
    expect(text).not.toContain(promise);
  });
});

describe("a dead disk", () => {
  const dead = (osd: number): Change => osdExited(osd, "No valid bdev label found");
  const reported = async (...osds: number[]): Promise<Change> =>
    set({ snapshot: await settled(await threeHosts(), [{ kind: "stop-osds", osds }]) });
  const adviceFor = (...changes: Change[]): Incident["action"] | undefined =>
    incidentsAfter(dead(3), ...changes).find(({ id }) => id === "osd:3")?.action;
  const replace = "microceph disk replace 3 PATH";

  it("is replaced in a full cluster", async () => {
    const full = all(check("OSD_FULL!"), check("SLOW_OPS"));
    expect(adviceFor(full)?.command).toBe(replace);
    expect(adviceFor(full, await reported(3))?.command).toBe(replace);
    expect(lossObstacle(1, incidentsAfter(hostDead(3), full))).toBeNull();
  });

  it("is kept in a full cluster if it has the only copy, or if that is unknown", async () => {
    for (const snapshot of [await threeHosts({ size: 1 }), null])
      expect(adviceFor(check("OSD_FULL!"), set({ snapshot }))?.text).toMatch(/^Do not erase/);
  });

  it("is replaced if a second disk has died too, and the third copy is complete", async () => {
    expect(adviceFor(dead(2), await reported(2, 3))?.command).toBe(replace);
  });

  it("waits for a host that is off, but is not said to hold the only copy", async () => {
    expect(adviceFor(hostDead(2), await reported(2, 3))?.text).toMatch(
      /^Keep this disk .* bring back n2 first/,
    );
  });

  it.each([
    [true, /does not restore .* osd\.2 would become 114 % full/],
    [false, /restores as many .* writes can stop/],
  ])("says what happens to a rebuild that does not fit (held: %s)", (canWait, automatic) => {
    const rebuilds = [{ osd: 3, receiver: partial<OsdForecast>({ id: 2, fill: 1.14 }), canWait }];
    expect(incidentsAfter(dead(3), set({ rebuilds }))[0]?.automatic).toMatch(automatic);
  });

  it("can be marked in again if the owner has marked it out, and its data does not fit", () => {
    const rebuilds = [{ osd: 3, receiver: partial<OsdForecast>({ id: 2, fill: 1.14 }), canWait: true }];
    const [incident] = incidentsAfter(dead(3), disk(3, { map: { up: false, in: false } }), set({ rebuilds }));
    expect(incident?.automatic).toMatch(/writes can stop\. To stop the copying .* `ceph osd in 3`/);
  });

  it.each<[string, Change]>([
    ["a full disk", check("OSD_FULL!")],
    ["groups that wait for space", set({ groupStates: ["active+undersized+degraded+backfill_toofull"] })],
  ])("is not said to be rebuilt in a cluster with %s", (_, change) => {
    const out = all(disk(3, { map: { up: false, in: false } }), set({ canHeal: true }));
    const incident = incidentsAfter(dead(3), out, change).find(({ id }) => id === "osd:3");
    expect(incident?.automatic).toContain("until the disks have more free space");
  });

  it("absorbs the flag of its hold, but not the owner's flag", () => {
    const held = (...lines: string[]): Change =>
      all(set({ heldOsds: [3] }), check("OSD_FLAGS", "flags", "osd.3 has flags noout", ...lines));
    expect(incidentsAfter(dead(3), held())).toMatchObject([{ code: "DISK_FAILED", planned: false }]);
    expect(incidentsAfter(held())).toMatchObject([{ planned: true, action: { command: null } }]);
    expect(incidentsAfter(dead(3), held("osd.1 has flags noout"))[1]?.action.command).toBe(
      "ceph osd unset-group noout osd.1",
    );
  });
});

it("waits for a maintenance that makes a crashing OSD necessary", () => {
  const devices = [
    { role: "data", name: "sdb", model: "", serial: "", bytes: 1, signs: ["It fails."] },
  ] as const;
  const crashing = all(
    disk(3, { devices, fault: "failing-needed", reason: "it crashed" }),
    condition("OSD_FAILING", "osd.3 is failing", { subject: { daemon: "osd.3" } }),
  );
  const adviceAfter = (change: Change): string | undefined =>
    incidentsAfter(crashing, change).find(({ id }) => id === "osd:3")?.action.text;
  expect(adviceAfter(member("n2", { maintenance: true }))).toMatch(
    /^Keep this disk until the maintenance of n2/,
  );
  expect(adviceAfter(all())).toMatch(/^Install a new disk in n3/);
});

it("offers no disk as a spare that a replacement has emptied", () => {
  const listed = (path: string, reasons: string[]): object => ({
    path,
    reasons,
    available: reasons.length === 0,
  });
  const member = partial<MemberEvidence>({ capacity: {}, usedDisks: new Set<string>() });
  const offered = (...disks: object[]): string[] => {
    using inventories = vi.spyOn(clusterReport, "inventories");
    inventories.mockReturnValue([partial<NodeInventory>({ location: "n1", disks })]);
    return spares(member).map(({ path }) => path);
  };
  expect(offered(listed("old", ["is osd.3 already"]), listed("new", ["holds ext4"]))).toEqual([]);
  expect(offered(listed("old", []), listed("new", []))).toEqual(["new"]);
});

it("advises no restart for an OSD that has aborted for lack of space, and no erasure of the only copy", async () => {
  const full = osdExited(3, "bluefs _allocate allocation failed, needed 0x5a000");
  const actionWith = async (size: number): Promise<Incident["action"] | undefined> => {
    const snapshot = await settled(await threeHosts({ size }), [{ kind: "stop-osds", osds: [3] }]);
    return incidentsAfter(full, set({ snapshot })).find(({ id }) => id === "osd:3")?.action;
  };
  expect((await actionWith(3))?.command).toMatch(/^microceph disk replace 3 \/dev\//);
  expect(await actionWith(1)).toEqual({ text: expect.stringMatching(/^Do not erase/), command: null });
});
