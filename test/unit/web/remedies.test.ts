import { expect, it } from "vitest";
import { smbUnreachable } from "#features/access/smb/conditions.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { backupFailed } from "#features/protection/backup/checking/condition-kinds.ts";
import { labelled } from "#web/model/words.ts";
import { diskCauses } from "../features/monitoring/incidents/disk-causes.ts";
import { otherCauses } from "../features/monitoring/incidents/other-causes.ts";
import {
  type Change,
  check,
  crashes,
  factsAfter,
  gateway,
  hostDead,
  osdExited,
  raised,
  ref,
  set,
} from "../features/monitoring/incidents/scenario.ts";

function incidentAfter(...changes: Change[]): Incident {
  const [incident] = deriveIncidents(factsAfter(...changes));
  if (incident === undefined) throw new Error("there is no incident");
  return incident;
}
const shown = (...changes: Change[]) => incidentAfter(...changes).plain;
const failedDisk = osdExited(3, "Unexpected IO error.");

it("shows names and the errors of other programs unchanged", () => {
  const error = "Host key verification failed; if the share members is full, run: microceph doctor";
  const incident = incidentAfter(
    raised(
      backupFailed.raise({
        name: "replica",
        kind: "directory",
        url: "/mnt/usb",
        at: "2026-03-01T02:00:00Z",
        error,
      }),
    ),
  );
  const { title, advice } = incident.plain;
  expect(title).toBe("The backup to replica failed at 2026-03-01 02:00 UTC.");
  expect(incident.evidence[0]).toBe(`The backup to replica failed at 2026-03-01 02:00 UTC: ${error}.`);
  expect(advice.buttons).toMatchObject([{ label: "Go to backups", args: { name: "replica" } }]);
  expect(labelled("Error", "the share members is full")).toBe("Error: the share members is full.");
});

it("offers to explain why SMB shares are offline", () => {
  expect(shown(raised(smbUnreachable.raise("no member holds the address"))).advice.buttons).toMatchObject([
    { label: "Show why", args: { subject: "smb" } },
  ]);
});

it("turns a recommended remedy into a button", () => {
  expect(shown(failedDisk).advice).toEqual({
    text: "Install a new disk in n3, and replace the old disk with it.",
    buttons: [{ kind: "replaceDisk", args: { osd: 3 }, label: "Replace disk", isRecommended: true }],
    command: null,
  });
});

it("shows one step for a dead node, keeps the last resort apart, and names its node by ID", () => {
  expect(shown(hostDead(3), gateway(["n1", "n3"]))).toMatchObject({
    title: "Node n3 does not answer.",
    effects: [expect.stringContaining("missing copies")],
    advice: { text: "Check the power and the network of n3, and start the node.", buttons: [] },
    fallback: {
      text: expect.stringMatching(/Only if the node is permanently lost, choose “Remove node”\.$/),
      buttons: [{ kind: "removeNode", args: { member: ref("n3") }, isRecommended: false }],
    },
  });
});

it("offers no button for a disk that may hold the only copy", () => {
  expect(shown(failedDisk, set({ snapshot: null })).advice).toMatchObject({ buttons: [], command: null });
});

it("shows a command for which the page has no button", () => {
  expect(shown(check("OSDMAP_FLAGS", "noout flag(s) set")).advice).toEqual({
    text: "When you no longer need the flags, run:",
    buttons: [],
    command: "ceph osd unset noout",
  });
});

it("names a crashed daemon without Ceph's terms", () => {
  expect([shown(crashes("osd.2", 1)).title, shown(crashes("mgr.n2", 1)).title]).toEqual([
    "Disk 2 on n2 has crashed.",
    "A storage service on n2 has crashed.",
  ]);
});

it.each([...diskCauses, ...otherCauses])(
  "words %s without Ceph's terms, and without a circular remedy",
  (_, change) => {
    const incident = incidentAfter(change);
    const { title, data, effects } = incident.plain;
    // These repeat what Ceph or the scenario has written.
    if (!["FLAGS_SET", "OSD_FULL"].includes(incident.code))
      expect([title, data, ...effects].join(" ")).not.toMatch(
        /\b(?:osd|hosts?|members?|replicas?|scrub)\b|[{|}]/i,
      );
    expect(JSON.stringify(incident.action)).not.toMatch(/microceph (?:doctor|status)/);
  },
);
