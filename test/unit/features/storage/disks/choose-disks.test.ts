import { expect, it } from "vitest";
import type { SurveyedDisk } from "#ceph/disks/disks.ts";
import { patternTest } from "#ceph/disks/match/pattern-test.ts";
import { addRequest } from "#features/storage/disks/adding/add-request.ts";
import { type Choice, chooseDisks } from "#features/storage/disks/adding/choose-disks.ts";
import { dryRunFields } from "#features/storage/disks/dry-run-fields.ts";

const gib = 2 ** 30;

function disk(name: string, content?: string): SurveyedDisk {
  const device = { name, path: `/dev/${name}`, stablePath: `/dev/disk/by-id/${name}`, bytes: 10 * gib };
  const reasons = content === undefined ? [] : [`holds ${content}`];
  return { device, reasons, wipeable: content !== undefined, partitioned: false } as unknown as SurveyedDisk;
}

function choose(disks: SurveyedDisk[], wal: string, wipe = false): Promise<Choice> {
  const from = { kind: "match", expression: `eq(@devnode,'/dev/${wal}')`, bytes: gib };
  return chooseFrom(disks, {
    osdMatch: "eq(@devnode,'/dev/sda')",
    wal: { from, wipe, encrypt: false },
  });
}

function chooseFrom(disks: SurveyedDisk[], request: object): Promise<Choice> {
  return chooseDisks(addRequest.parse(request), {
    newUuid: () => "uuid",
    inspect: () => Promise.reject(new Error("no disk is named")),
    survey: async () => disks,
    readTable: async () => undefined,
    patternTest: patternTest(),
    host: "n1",
  });
}

it("leaves a WAL disk with content alone, says why, and creates the OSD without it", async () => {
  expect(await choose([disk("sda"), disk("sdb", "ext4")], "sdb")).toMatchObject({
    wanted: [{ spec: "/dev/disk/by-id/sda", wal: null }],
    carriers: [],
    warnings: [
      "WAL match expression resolved to no devices; proceeding without WAL",
      "--wal-match skipped a disk: /dev/disk/by-id/sdb holds ext4",
    ],
  });
});

it("warns before it erases a WAL disk", async () => {
  expect((await choose([disk("sda"), disk("sdb", "ext4")], "sdb", true)).warnings).toEqual([
    "WAL carrier /dev/disk/by-id/sdb will be wiped/reset before partitioning",
  ]);
});

it("says why it creates nothing on a matching disk with content", async () => {
  expect(await choose([disk("sda", "xfs"), disk("sdb")], "sdb")).toMatchObject({
    wanted: [],
    warnings: [
      "WAL/DB settings ignored because no new OSDs are being added",
      "/dev/disk/by-id/sda was skipped because it is not pristine: it holds xfs",
    ],
  });
});

it("refuses to omit the WAL because of a disk that cannot be read now", async () => {
  const unreadable = { ...disk("sdb"), reasons: ["did not answer"], isTemporary: true };
  await expect(choose([disk("sda"), unreadable], "sdb")).rejects.toMatchObject({ code: "DISK_IN_USE" });
});

it("erases no disk of which an unanchored pattern matches only one path", async () => {
  const used = disk("sdd", "ext4");
  const disks = [{ ...used, device: { ...used.device, stablePath: "/dev/disk/by-id/wwn-3b" } }];
  const wipe = (pattern: string) => chooseFrom(disks, { osdMatch: `re('${pattern}',@devnode)`, wipe: true });
  for (const pattern of ["[bc]$", "^/dev/.*[bc]$", "^/dev/sda|b$", "d$"]) {
    await expect(wipe(pattern), pattern).rejects.toThrow("matches only one of");
  }
  expect((await wipe("^/dev/sd[bc]$")).wanted).toEqual([]);
  expect((await wipe("^/dev/sdd$")).wanted).toHaveLength(1);
});

it("refuses a disk that both expressions match", async () => {
  await expect(choose([disk("sda")], "sda")).rejects.toThrow(
    "OSD and WAL match sets overlap: /dev/disk/by-id/sda",
  );
});

it("reports a dry run in MicroCeph's fields, with a plan even if the WAL expression matched nothing", () => {
  const wal = { kind: "wal", parent: "/dev/sdb", number: 1, sizeBytes: gib, action: "new" } as const;
  expect(dryRunFields({ dryRun: { devices: [], plan: [{ path: "/dev/sda", wal, db: null }] } }, " ")).toEqual(
    {
      validation_error: "",
      dry_run_plan: [
        {
          osd_path: "/dev/sda",
          wal: { kind: "wal", parent_path: "/dev/sdb", partition: 1, size: "1.00 GiB" },
        },
      ],
    },
  );
  const plan = [{ path: "/dev/sda", wal: null, db: null }];
  expect(dryRunFields({ dryRun: { devices: [], plan, hasAuxMatch: true } }, " ")).toMatchObject({
    dry_run_plan: [{ osd_path: "/dev/sda" }],
  });
});
