import { expect, it } from "vitest";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import type { Survey } from "#features/lifecycle/recovery/lost-data/survey.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { all, type Change, check, factsAfter, osdDown, osdExited, set, threeHosts } from "./scenario.ts";

const file = { source: "share:photos", path: "wedding.jpg", isLive: true };
const survey: Survey = {
  id: "0a1b2c3d",
  osds: [1],
  obstacle: null,
  losses: [file],
  count: 1,
  brokenPools: [],
};
const unfound = (change: Partial<Survey> = {}): Change =>
  all(check("OBJECT_UNFOUND", "1/41 objects unfound"), set({ unfound: { ...survey, ...change } }));
const givenUp = set({ losses: [{ ...file, objects: [], id: "a", at: 0, isOpen: true }] });
const incidentsAfter = (...changes: Change[]) => deriveIncidents(factsAfter(...changes));

it("names the disk and the file, and offers to give up what it has listed", () => {
  expect(incidentsAfter(unfound())).toMatchObject([
    {
      title: expect.stringContaining("sdb in n1 cannot read the only copy"),
      evidence: ['This affects "wedding.jpg" in share:photos.'],
      action: { command: "microceph cluster recover --lost-data 0a1b2c3d --yes-i-really-mean-it" },
    },
  ]);
});

it.each([
  ["a directory is affected", unfound({ losses: [], count: 0, brokenPools: ["meta"] })],
  ["Ceph is still searching", unfound({ obstacle: "Ceph has not asked all OSDs for the data yet" })],
  ["an OSD has stopped since the survey", all(unfound(), osdDown(2))],
  ["a disk was taken out and kept", all(unfound(), osdDown(2, { fault: "data-missing", leaving: true }))],
])("offers no loss while %s", (_, change) => {
  expect(incidentsAfter(change).map(textOf).join()).not.toContain("--yes-i-really-mean-it");
});

it("recommends no loss while a failed disk may have the data", () => {
  const [incident] = incidentsAfter(unfound(), osdExited(2, "read error: (5) Input/output error"));
  expect(incident?.action).toEqual({
    text: expect.stringMatching(/beyond repair.*disk remove 2/),
    command: null,
  });
});

it("leads to the restore, or without a backup to accepting the loss", () => {
  const commands = ["usb", undefined].map(
    (backupTarget) => incidentsAfter(givenUp, set({ backupTarget }))[0]?.action.command,
  );
  expect(commands).toEqual([
    "microceph backup restore share:photos --from usb --path wedding.jpg",
    "microceph cluster recover --accept-loss",
  ]);
});

it("offers the contents, and names a pool that has lost more", () => {
  const [incident] = incidentsAfter(unfound({ brokenPools: [".mgr"] }));
  expect(incident?.evidence[1]).toContain("pool .mgr has lost");
  expect(incident?.action.command).toContain("--lost-data");
});

it("restores the other items first, and then says to put a restored image to use", () => {
  const image = { source: "image:vms/a", path: ".", isLive: true, restoredTo: "image:vms/a-restored" };
  const after = (...losses: (typeof file)[]) =>
    incidentsAfter(
      set({
        backupTarget: "usb",
        losses: losses.map((one) => ({ ...one, objects: [], id: "a", at: 0, isOpen: true })),
      }),
    )
      .map(textOf)
      .join();
  expect(after(image, file)).toContain("backup restore share:photos");
  expect(after(image)).toMatch(/image:vms\/a-restored.*in place of the damaged image.*--accept-loss/s);
});

const snapshot = await threeHosts();
const groupsAre = (state: string, pool: object = {}): Change =>
  all(
    check("PG_AVAILABILITY"),
    set({
      groupStates: ["active+clean", state],
      unservedMs: 60_000,
      snapshot: {
        ...snapshot,
        pools: snapshot.pools.map((one) => ({
          ...{ ...one, ...pool },
          groups: one.groups.map((group, index) => (index === 0 ? { ...group, state } : group)),
        })),
      },
    }),
  );

it.each(["incomplete", "stale+active+clean", "unknown"])(
  "names the pool of a group that stays %s",
  (state) => {
    expect(incidentsAfter(groupsAre(state))).toMatchObject([
      {
        code: "DATA_UNREADABLE",
        severity: "error",
        title: expect.stringContaining("pool data"),
        action: { text: expect.stringMatching(/verify --all.*pool remove.*backup restore/), command: null },
      },
    ]);
  },
);

it.each([
  ["an OSD is down", all(groupsAre("incomplete"), osdDown(2))],
  ["an OSD has just returned", all(groupsAre("stale+active+clean"), set({ unservedMs: 5000 }))],
  ["the pool has too few hosts", groupsAre("incomplete", { size: 6, minSize: 5 })],
])("calls no group lost while %s", (_, change) => {
  expect(incidentsAfter(change).map(({ code }) => code)).not.toContain("DATA_UNREADABLE");
});

it("hides the names of files from viewers", () => {
  const incidents = incidentsAfter(unfound(), givenUp, set({ backupTarget: "usb" }));
  const shown = JSON.stringify(forViewer("incidents", { incidents }));
  expect(shown).toMatch(/DATA_UNREADABLE.*DATA_LOST/);
  expect(shown).not.toContain("wedding");
});
