import { describe, expect, it } from "vitest";
import { type Verdict, verdictOf } from "#features/admin/page-server/sentences.ts";
import { outageWarnings } from "#features/cluster/services/redundancy.ts";
import { rollbackConditions } from "#features/lifecycle/host-rollback/rollback-plan.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { runnerOffline } from "#features/protection/backup/checking/condition-kinds.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import {
  all,
  type Change,
  check,
  condition,
  disk,
  factsAfter,
  fullDisk,
  gateway,
  hostDead,
  member,
  monitorDown,
  monitorsSilent,
  osdDown,
  osdExited,
  quorumLost,
  raised,
  ref,
  set,
  silent,
  threeHosts,
} from "./scenario.ts";

const idsAfter = (...changes: Change[]): string[] =>
  deriveIncidents(factsAfter(...changes)).map(({ id }) => id);
const broken = osdExited(2, "No valid bdev label found");

it.each<[string, Change]>([
  ["a healthy cluster", all()],
  ["a notice", condition("VERSION_UNTESTED", "untested", { severity: "info" })],
  ["a denied node", condition("DENIED_NODE", "n4 was denied", { isDeliberate: true })],
  ["a member that is only suspect", member("n2", { presence: "suspect" })],
  ["a new OSD that is starting", disk(3, { process: "starting", map: { up: false, in: true } })],
])("reports nothing for %s", (_, change) => {
  expect(idsAfter(change)).toEqual([]);
});

it("does not blame the disks that a rolled-back monitor reports as down", () => {
  const host = { name: "n1", isSelf: true, voter: true, monitor: true, osdEpoch: 9, missesDecisions: false };
  const incidents = deriveIncidents(factsAfter(osdDown(2), raised(...rollbackConditions([host], false))));
  expect(incidents.map(({ data, action }) => [data?.state, action.command])).toEqual([
    ["blocked", "microceph cluster recover --rolled-back"],
  ]);
});

it("does not let a lack of disks seem resolved while a dead host explains the missing copies", () => {
  expect(deriveIncidents(factsAfter(hostDead(3)))[0]?.absorbs).toContain("disks");
});

it("does not blame a reinstalled host for the failed member that has its name", () => {
  const reinstalled: Change = (facts) => {
    const [first] = facts.mesh.members;
    const successor = first
      ? [{ ...first, id: "successor", name: "n3", handle: "n3-2", services: ["osd"] }]
      : [];
    const own = facts.disks.slice(0, 1).map((one) => ({ ...one, osd: 4, node: "n3", member: "successor" }));
    return {
      ...facts,
      mesh: { ...facts.mesh, members: [...facts.mesh.members, ...successor] },
      disks: [...facts.disks, ...own],
    };
  };
  expect(deriveIncidents(factsAfter(hostDead(3), reinstalled))).toMatchObject([
    { id: "host:n3", members: [ref("n3").id], absorbs: expect.not.arrayContaining(["osd:4"]) },
  ]);
});

it("keeps independent causes apart", () => {
  expect(idsAfter(hostDead(3), broken, check("OSDMAP_FLAGS", "noout flag(s) set")).sort()).toEqual([
    "flags",
    "host:n3",
    "osd:2",
  ]);
});

it("does not blame a dead host for the monitor of another host", () => {
  expect(idsAfter(hostDead(3), monitorDown("n2"))).toEqual(["host:n3", "service:mon:n2"]);
});

it("blames full system disks for lost quorums only if the quorums need those hosts", () => {
  const stalled = all(monitorsSilent, quorumLost(60));
  expect(idsAfter(fullDisk("n1"), fullDisk("n2"), stalled)).toEqual(["system-disk:n1", "system-disk:n2"]);
  expect(idsAfter(fullDisk("n2"), stalled).sort()).toEqual(["monitors", "quorum", "system-disk:n2"]);
});

it("does not blame a full system disk for another host's monitor, or for its own host's failure", () => {
  expect(idsAfter(fullDisk("n2"), monitorDown("n3"))).toEqual(["system-disk:n2", "service:mon:n3"]);
  expect(idsAfter(hostDead(2), fullDisk("n2"))).toEqual(["host:n2"]);
});

it("keeps reporting a failed disk while its host is off", () => {
  expect(idsAfter(broken, hostDead(2))).toEqual(["host:n2", "osd:2"]);
});

it("does not hide a foreign flag or a failed disk behind a maintenance", () => {
  const flags = check("OSD_FLAGS", "2 have flags", "host n2 has flags noout", "host n1 has flags noup");
  const incidents = deriveIncidents(factsAfter(member("n2", { maintenance: true }), flags, broken));
  expect(incidents.map(({ id, planned }) => [id, planned])).toEqual([
    ["osd:2", false],
    ["host-flags", false],
    ["maintenance:n2", true],
  ]);
  expect(incidents[1]?.action.command).toBe("ceph osd unset-group noup n1");
});

it("counts stopped backups and a starting monitor as part of a maintenance, but only those of that host", () => {
  const maintained = member("n2", { maintenance: true });
  const backupOn = (name: string): Change => raised(runnerOffline.raise({ name: "usb", runner: ref(name) }));
  expect(idsAfter(maintained, hostDead(2), backupOn("n2"))).toEqual(["maintenance:n2"]);
  expect(idsAfter(maintained, monitorDown("n2"))).toEqual(["maintenance:n2"]);
  expect(idsAfter(maintained, backupOn("n3"))).toContain("symptom:BACKUP_STOPPED");
  expect(idsAfter(maintained, monitorDown("n3"))).toContain("service:mon:n3");
});

it("advises removing no particular target if an offline member ran the backups to a server and a disk", () => {
  const stopped = ["nas", "usb"].map((name) => raised(runnerOffline.raise({ name, runner: ref("n2") })));
  const [incident] = deriveIncidents(factsAfter(...stopped));
  expect(incident?.action.text).toContain("Backups to a server move to another member by themselves.");
  expect(incident?.action.text).not.toContain("nas");
});

it("advises ending only a maintenance that no rollout will end", () => {
  const rollout = condition("ROLLOUT_RUNNING", "n3 reboots", {
    severity: "info",
    subject: { member: ref("n3") },
  });
  const maintained = ["n2", "n3"].map((name) => member(name, { maintenance: true }));
  expect(
    deriveIncidents(factsAfter(...maintained, rollout)).map(({ id, action }) => [id, action.command]),
  ).toEqual([
    ["maintenance:n2", "microceph cluster maintenance exit n2"],
    ["maintenance:n3", null],
  ]);
});

it("does not call a maintenance planned once it blocks the data", () => {
  const incidents = deriveIncidents(factsAfter(member("n3", { maintenance: true }), hostDead(3), broken));
  expect(incidents.find(({ id }) => id === "maintenance:n3")).toMatchObject({
    planned: false,
    severity: "error",
  });
});

it.each<[string, Change]>([
  ["objects are unfound", check("OBJECT_UNFOUND")],
  ["a file system has not recovered after minutes", all(silent("n3", 400), check("FS_DEGRADED"))],
])("does not call a maintenance planned if %s", (_, change) => {
  const incidents = deriveIncidents(factsAfter(member("n3", { maintenance: true }), hostDead(3), change));
  expect(incidents.map(({ id, planned }) => [id, planned])).toEqual([["maintenance:n3", false]]);
});

it.each<[string, Change, number, string]>([
  ["is planned at first", all(silent("n2"), silent("n3"), quorumLost(100)), 9, "shutdown true"],
  ["names the hosts later", all(silent("n2"), silent("n3"), quorumLost(100)), 11, "quorum false"],
  ["names the monitors if the hosts run", all(), 11, "monitors false"],
])("a start after a shutdown in which Ceph does not answer %s", (_, change, minutes, expected) => {
  const ms = minutes * 60_000;
  const starting = all(
    condition("CLUSTER_STARTING", "The cluster is starting. Power them on."),
    ...["n1", "n2", "n3"].map((name) => member(name, { maintenance: true })),
    set({ start: { runningMs: ms, idleMs: ms, silentMs: ms, ownsNoout: true } }),
  );
  const incidents = deriveIncidents(factsAfter(starting, monitorsSilent, change));
  expect(incidents.map(({ id, planned }) => `${id} ${planned}`)).toEqual([expected]);
});

describe("a start after a shutdown", () => {
  const noout = check("OSDMAP_FLAGS", "noout flag(s) set");
  const idle = (minutes: number | null, ownsNoout = true): Change =>
    set({ start: { runningMs: 600_000, idleMs: minutes && minutes * 60_000, silentMs: 0, ownsNoout } });
  /** n3 is still switched off. */
  const waiting = (minutes: number): Change =>
    all(
      condition("CLUSTER_STARTING", "The cluster is starting", { causes: ["OSDMAP_FLAGS"] }),
      member("n3", { maintenance: true }),
      hostDead(3),
      noout,
      idle(minutes),
    );
  const unplanned = (...changes: Change[]): string[] =>
    deriveIncidents(factsAfter(...changes)).flatMap(({ id, planned }) => (planned ? [] : id));

  it.each([1, 29])("shows its progress after %i minutes", (minutes) => {
    expect(deriveIncidents(factsAfter(waiting(minutes)))).toMatchObject([
      { planned: true, automatic: "Started so far: 2 of 3 members and 2 of 3 OSDs." },
    ]);
  });

  it("reports the missing host in the end, although Ceph is silent now and then", () => {
    expect(unplanned(waiting(35))).toEqual(["host:n3", "symptom:CLUSTER_STARTING"]);
  });

  it("reports an OSD of a running host after five minutes, while it still waits for another host", () => {
    expect(unplanned(waiting(4), osdDown(1))).toEqual([]);
    expect(unplanned(waiting(5), osdDown(1))).toEqual(["osd:1"]);
  });

  it.each<[string, Change]>([
    ["Ceph's status is behind", all(osdDown(1), monitorDown("n1"))],
    ["the monitors elect a leader", monitorsSilent],
    ["a file system recovers", check("FS_DEGRADED")],
    ["a gateway starts", gateway([], [], true)],
    ["a busy host is silent", all(silent("n2", 40), quorumLost(5), condition("LINK_BROKEN", "n1, n2"))],
    ["this host is busy", condition("EVENT_LOOP_SLOW", "overloaded")],
  ])("remains one notice after the last OSD is up, while %s", (_, change) => {
    expect(deriveIncidents(factsAfter(idle(1), noout, change))).toMatchObject([
      { id: "shutdown", code: "CLUSTER_STARTING", planned: true, action: { command: null } },
    ]);
  });

  it.each<[string, Change]>([
    ["a file system", check("FS_DEGRADED")],
    ["a gateway", gateway([], [], true)],
  ])("does not call the data available while %s is offline", (_, change) => {
    for (const phase of [waiting(1), idle(1)]) {
      const [notice] = deriveIncidents(factsAfter(phase, change));
      expect(notice?.data).toEqual({ state: "blocked", text: expect.not.stringContaining("available") });
      expect(notice?.services).toHaveLength(1);
    }
  });

  it.each<[string, Change, string]>([
    ["a host that has returned and then died", silent("n2", 90), "host:n2"],
    ["a failed disk", broken, "osd:2"],
    ["a disk that hangs", disk(2, { fault: "hung-needed" }), "osd:2"],
    [
      "a failed system disk",
      all(silent("n2", 5), set({ systemDiskFaults: new Map([[ref("n2").id, "hang"]]) })),
      "host:n2",
    ],
    ["damaged copies", check("PG_DAMAGED!"), "symptom:PG_DAMAGED"],
    ["a damaged file system", check("MDS_DAMAGE!"), "symptom:MDS_DAMAGE"],
  ])("does not hide %s", (_, change, id) => {
    for (const phase of [waiting(1), idle(1)]) expect(unplanned(phase, change)).toEqual([id]);
  });

  it("does not hide unfound objects", () => {
    for (const phase of [waiting(1), all(idle(1), osdDown(1))]) {
      const [first] = deriveIncidents(factsAfter(phase, check("OBJECT_UNFOUND")));
      expect(first).toMatchObject({ planned: false, data: { state: "damaged" } });
    }
  });

  it("advises clearing only the operator's flags", () => {
    const commands = (...changes: Change[]): string[] =>
      deriveIncidents(factsAfter(...changes)).flatMap(({ action }) => action.command ?? []);
    const paused = check("OSDMAP_FLAGS", "pauserd,pausewr,noout flag(s) set");
    expect(commands(waiting(1), paused)).toEqual(["ceph osd unset pause"]);
    expect(idsAfter(idle(null), noout, hostDead(3))).toEqual(["host:n3", "shutdown"]);
    expect(commands(idle(1, false), noout)).toEqual(["ceph osd unset noout"]);
  });

  it("ends when everything runs", () => {
    expect(idsAfter(idle(1))).toEqual([]);
  });
});

it.each<[string, string[], string[], string, string]>([
  ["before its details are read", [], ["shares"], "its files and shares are offline", ""],
  ["with all shares", ["fs shares mds.0 is damaged"], ["shares"], "all shares are down", " shares"],
  ["with one share", ["fs old mds.0 is damaged"], ["shares", "old"], "these shares are down: in-old", " old"],
])("reports a damaged rank %s as one incident", (_, details, fileSystems, effect, argument) => {
  const incidents = deriveIncidents(
    factsAfter(
      set({ shares: fileSystems.map((fs) => ({ name: `in-${fs}`, fs })) }),
      check("MDS_DAMAGE!", "1 mds daemon damaged", ...details),
      check("MDS_ALL_DOWN!"),
      check("FS_DEGRADED"),
      condition("SERVICE_NOT_ANSWERING", "no answer", { subject: { member: ref("n1"), service: "smb" } }),
    ),
  );
  expect(incidents).toMatchObject([
    {
      title: expect.stringContaining(effect),
      data: { state: "damaged" },
      action: { command: `microceph cluster recover --file-system${argument}` },
    },
  ]);
});

it("does not advise replacing a disk that may hold the only copy", async () => {
  const [incident] = deriveIncidents(factsAfter(broken, set({ snapshot: await threeHosts({ size: 1 }) })));
  expect(incident).toMatchObject({
    severity: "error",
    data: { state: "blocked", text: expect.stringContaining("no usable copy") },
    action: { text: expect.stringContaining("Do not erase"), command: null },
  });
});

it("does not recommend a recovery while most voters are online", () => {
  for (const seconds of [2, 600]) {
    expect(JSON.stringify(deriveIncidents(factsAfter(hostDead(2), quorumLost(seconds))))).not.toContain(
      "cluster recover",
    );
  }
});

it.each<[string, Change, string, string]>([
  ["a second OSD is down", osdDown(2), "blocked", "only 1 of 3 copies remains. No data is lost."],
  ["the model has no reading", set({ snapshot: null }), "unknown", "Ceph manager"],
  ["groups are peering", set({ groupStates: ["peering"] }), "unknown", "no current report"],
  ["Ceph knows of a blockage before the model", set({ groupStates: ["down"] }), "blocked", "cannot be read"],
  ["groups are not active yet", set({ groupStates: ["activating"] }), "unknown", "no current report"],
  ["a file system is damaged", check("MDS_DAMAGE!"), "damaged", "metadata of a file system"],
  ["another disk is full", check("OSD_FULL!"), "blocked", "a disk is full"],
  [
    "the pool has two copies",
    set({ snapshot: await threeHosts({ size: 2, minSize: 1 }) }),
    "reduced",
    "would lose data in pool data",
  ],
])("does not call the data of a dead host safe if %s", (_, change, state, words) => {
  const { data } = deriveIncidents(factsAfter(hostDead(3), change)).find(({ id }) => id === "host:n3") ?? {};
  expect(data).toMatchObject({ state, text: expect.stringContaining(words) });
  expect(data?.text).not.toContain("safe");
});

it.each<[string, Change]>([
  ["its monitor is out of quorum", monitorDown("n3")],
  [
    "the flag nodown is set",
    all(member("n3", { services: ["osd"] }), check("OSDMAP_FLAGS", "nodown flag(s) set")),
  ],
  [
    "the host has the flag nodown",
    all(member("n3", { services: ["osd"] }), check("OSD_FLAGS", "1 has flags", "host n3 has flags nodown")),
  ],
])("does not count the copies of a silent host whose OSDs are still marked up if %s", (_, change) => {
  const incidents = deriveIncidents(factsAfter(silent("n3"), change));
  expect(incidents.find(({ id }) => id === "host:n3")).toMatchObject({
    code: "HOST_DOWN",
    data: { state: "reduced" },
  });
});

it("does not deny a loss of data while the last copy may be damaged", () => {
  const incidents = deriveIncidents(factsAfter(hostDead(3), osdDown(2), check("PG_DAMAGED!")));
  expect(incidents[0]?.data?.text).toMatch(/only 1 of 3 copies remains\. A scrub has found/);
});

it("does not advise giving up a stopped disk while the state of the data is unknown", () => {
  const [incident] = deriveIncidents(factsAfter(broken, set({ snapshot: null })));
  expect(incident?.action).toEqual({ text: expect.stringContaining("Do not erase"), command: null });
});

it("advises no restart of an OSD that the flag noup keeps down", () => {
  const flag = check("OSD_FLAGS", "1 has flags", "host n3 has flags noin,noup");
  const incident = deriveIncidents(factsAfter(osdDown(3), flag)).find(({ id }) => id === "osd:3");
  expect(incident?.action.command).toBe("ceph osd unset-group noup n3");
});

it("promises no healing while a flag prevents it", () => {
  const flag = check("OSD_FLAGS", "1 has flags", "host n3 has flags noout");
  const [incident] = deriveIncidents(factsAfter(hostDead(3), set({ canHeal: true }), flag));
  expect(incident?.automatic).toContain("while the flag noout is set");
});

it("warns that a service goes offline only if no other host is left for it", () => {
  const { services } = factsAfter(gateway(["n2", "n3"]));
  expect(outageWarnings(services, ["n3"], "n3")).toEqual([]);
  const following = services.map((one) => ({ ...one, nodes: [ref("n3")], standbys: ["n1"] }));
  expect(outageWarnings(following, ["n3"], "n3")[0]).toContain("and the virtual IP move to another member");
  expect(outageWarnings(following, ["n3", "n1"], "n3")[0]).toContain("no other member runs");
  expect(outageWarnings(services, ["n3", "n2"], "n3")).toEqual([
    expect.stringContaining("All shares are offline."),
  ]);
});

it.each([
  [23, { severity: "info", planned: true }],
  [24, { severity: "warning", planned: false, title: "n3 has been in maintenance for more than a day." }],
  [Number.NaN, { severity: "warning", planned: false }],
])("treats a maintenance of %d hours as %j", (hours, expected) => {
  const maintainedSince = new Map([["n3", factsAfter().now - hours * 3_600_000]]);
  const facts = factsAfter(member("n3", { maintenance: true }), set({ maintainedSince }));
  expect(deriveIncidents(facts)).toMatchObject([{ code: "IN_MAINTENANCE", ...expected }]);
});

it.each<[Change, string]>([
  [gateway(["n2", "n3"]), "safe and available"],
  [gateway(["n3"]), "safe"],
  [check("FS_DEGRADED"), "safe"],
])("calls the data available only if its users can reach it (%#)", (change, words) => {
  const [incident] = deriveIncidents(factsAfter(change, hostDead(3)));
  expect(incident?.data?.text).toContain(`Your data is ${words}: 2 of 3`);
});

it("shows a planned reboot as a notice on the page, unless something else is wrong", () => {
  const running = { code: "ROLLOUT_RUNNING", severity: "info", text: "" } as const;
  const rollout = condition(running.code, "n3 reboots", { severity: "info", subject: { member: ref("n3") } });
  const verdict = (...more: Change[]): Verdict => {
    const incidents = deriveIncidents(
      factsAfter(member("n3", { maintenance: true }), hostDead(3), rollout, ...more),
    );
    return verdictOf({ ...healthyStatus(), conditions: [running], incidents });
  };
  expect(verdict()).toMatchObject({
    tone: "info",
    sentence: "n3 is offline for a planned update or reboot.",
  });
  expect(verdict(broken).tone).toBe("error");
  expect(verdict(member("n2", { maintenance: true })).tone).toBe("warning");
});
