import { assert, expect, it } from "vitest";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { incidentBody } from "#features/monitoring/incidents/incident-text.ts";
import { say } from "#health/text.ts";
import { snapshotOf } from "#test/support/placement.ts";
import {
  all,
  check,
  condition,
  factsAfter,
  hostDead,
  monitorsSilent,
  osdDown,
  ref,
  set,
  threeHosts,
} from "./scenario.ts";

const failedBackup = condition("BACKUP_FAILED", "the backup failed");
const smb = (nodes: string[]) =>
  set({
    services: [
      {
        kind: "smb",
        title: "SMB gateway",
        outage: "All shares are offline.",
        nodes: nodes.map(ref),
        movable: [],
      },
    ],
  });
const oneCopy = set({ snapshot: await threeHosts({ size: 1, minSize: 1 }) });

it.each([
  ["a failed backup", failedBackup, "Your data is safe."],
  ["a failed backup of shares", all(failedBackup, smb(["n1"])), "Your data is safe, and the shares work."],
  ["a dead gateway", all(hostDead(3), smb(["n3"])), "Your data is safe, but some shares are unavailable."],
  [
    "a new gateway whose host lacks the virtual IP",
    all(hostDead(3), smb(["n1"]), set({ hasGatewayProblem: () => true })),
    "Your data is safe.",
  ],
  [
    "a firewall",
    all(condition("GATEWAY_UNREACHABLE", "blocked"), smb(["n1"])),
    "Your data is safe, but some shares are unavailable.",
  ],
  [
    "another device on the virtual IP",
    all(condition("VIRTUAL_IP_TAKEN", "taken"), smb(["n1"])),
    "Your data is safe, but the shares answer only under the cluster's name.",
  ],
  ["a single copy", all(failedBackup, oneCopy), "Some of your data has no spare copy."],
  ["two stopped disks", all(osdDown(1), osdDown(2)), "Some reads or writes of your data are blocked."],
  ["silent monitors", all(failedBackup, monitorsSilent), "The state of your data is unknown."],
  [
    "ransomware beside a failed backup",
    all(failedBackup, condition("SHARE_MASS_CHANGE", "files changed")),
    undefined,
  ],
  [
    "a read-only metadata server",
    all(check("MDS_READ_ONLY", "1 MDSs are read only"), smb(["n1"])),
    undefined,
  ],
  ["hanging metadata requests", check("MDS_SLOW_METADATA_IO", "1 MDSs report slow metadata IOs"), undefined],
  [
    "too few disks for a first pool",
    check("TOO_FEW_OSDS", "OSD count 1 < osd_pool_default_size 3"),
    undefined,
  ],
  ["a failed import", condition("JOB_FAILED", "the import failed"), undefined],
  ["an unexplained error", condition("BACKUP_FAILED", "it failed", { severity: "error" }), undefined],
])("summarizes %s", (_, change, expected) => {
  const summaries = deriveIncidents(factsAfter(change)).map(({ summary }) => summary);
  expect([...new Set(summaries)]).toEqual([expected]);
});

it.each([
  [
    say`the backup to ${"a: b. c"} failed: ${"exit 1: see /var/lib/microceph/supervisors/smb.n3/log for the cause of this failure"}`,
    "The backup to a: b. c failed.",
  ],
  [
    say`{OSD: 1|disk: 1} is slow; that is unusual for such a disk, and can be the first sign of a failure that is about to happen`,
    "OSD: 1 is slow.",
  ],
  [
    say`the disk on n1 takes much longer to commit a write than similar disks, so this disk slows down every pool that uses it`,
    "The disk on n1 takes much longer to commit a write than similar disks.",
  ],
])("shortens a title, and keeps its whole text in the evidence and in an alert", (problem, title) => {
  const [incident] = deriveIncidents(factsAfter(condition("BACKUP_FAILED", "", { problem })));
  assert(incident);
  expect(incident.title).toBe(title);
  expect(incident.evidence[0]?.length).toBeGreaterThan(title.length);
  expect(incidentBody(incident)).toContain(`Your data is safe.\n${incident.evidence[0]}`);
});

it("leaves a short title with its consequence", () => {
  const [incident] = deriveIncidents(
    factsAfter(condition("BACKUP_FAILED", "", { problem: say`${"n1"} is slow, so writes wait` })),
  );
  expect(incident).toMatchObject({ title: "n1 is slow, so writes wait.", evidence: [] });
});

it("does not call the data safe if all its copies are on one disk", async () => {
  const plain = await snapshotOf({
    hosts: { n1: [10, 10, 10] },
    pools: [{ name: "data", rule: ourRules.osd }],
  });
  const bodyWith = (diskOf: (id: number) => string): string => {
    const snapshot = { ...plain, osds: plain.osds.map((osd) => ({ ...osd, disks: [diskOf(osd.id)] })) };
    return deriveIncidents(factsAfter(all(failedBackup, set({ snapshot }))))
      .map((one) => JSON.stringify(one))
      .join();
  };
  expect(bodyWith((id) => `sd${id}`)).toContain("Your data is safe");
  expect(bodyWith(() => "sda")).not.toContain("Your data is safe");
});
