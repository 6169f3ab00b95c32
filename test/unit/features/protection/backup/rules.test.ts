import { describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { chooseBackup } from "#features/protection/backup/catalog.ts";
import { unfitReason } from "#features/protection/backup/disks/backup-disk.ts";
import { type History, withCatalog } from "#features/protection/backup/history.ts";
import {
  asFullTarget,
  isFinalRefusal,
  resticFailure,
} from "#features/protection/backup/restic/restic-errors.ts";
import type { Snapshot } from "#features/protection/backup/restic/tags.ts";
import { catalogsOf } from "#features/protection/backup/restic/tags.ts";
import { checkSelection } from "#features/protection/backup/restoring/restore-selection.ts";
import { holdsByBackup } from "#features/protection/backup/saving/held-copies.ts";
import { expiredSnapshots } from "#features/protection/backup/saving/retention.ts";
import { parseLocation } from "#features/protection/backup/targets/location.ts";

describe("the location of a repository", () => {
  it.each([
    ["/mnt/usb//backup/", { kind: "directory", url: "/mnt/usb/backup" }],
    ["sftp:me@nas:/srv/backup/", { kind: "sftp", url: "sftp:me@nas:/srv/backup" }],
    ["sftp://me@[2001:db8::1]:2222//srv", { kind: "sftp" }],
    ["s3:s3.example.org/bucket/prefix", { kind: "s3", host: "s3.example.org", port: 443 }],
    ["s3:http://192.0.2.1:9000/bucket", { kind: "s3", host: "192.0.2.1", port: 9000 }],
  ])("accepts %s", (url, expected) => expect(parseLocation(url)).toMatchObject(expected));

  it.each([
    "backup",
    "rclone:remote:path",
    "sftp:nas:/srv",
    "sftp:me@-nas:/srv",
    "sftp://me:secret@nas//srv",
    "s3:https://id:secret@s3.example.org/bucket",
    "s3:https://s3.example.org",
  ])("refuses %s without repeating it", (url) => {
    expect(() => parseLocation(url)).toThrow(/^the URL must be .* without a password or key$/);
  });
});

describe("the disk of a directory", () => {
  const mountinfo = [
    "1 0 0:30 /root / rw - btrfs /dev/sda2 rw",
    "2 1 0:31 /home /home rw - btrfs /dev/sda2 rw",
    "3 1 8:17 / /var/lib/microceph rw - ext4 /dev/sdb1 rw",
    "4 1 8:17 /x /srv/bound rw - ext4 /dev/sdb1 rw",
    "5 1 8:33 / /media/My\\040Disk rw - ext4 /dev/sdc1 rw",
    "6 1 0:40 / /mnt/auto rw - autofs systemd-1 rw",
    "7 1 0:41 / /mnt/nas rw - autofs systemd-1 rw",
    "8 7 0:42 / /mnt/nas rw - nfs4 nas:/backup rw",
    "9 1 0:43 / /tmp rw - tmpfs tmpfs rw",
    "10 1 251:0 / /mnt/rbd rw - ext4 /dev/rbd0 rw",
  ].join("\n");

  it.each([
    ["/media/My Disk/backup", null],
    ["/mnt/nas", null],
    ["/media/My Disk 2", "system disk"],
    ["/mnt/usb", "system disk"],
    ["/home/me", "system disk"],
    ["/srv/bound", "system disk"],
    ["/mnt/auto/backup", "not on a mounted disk"],
    ["/tmp/backup", "in memory"],
    ["/mnt/rbd", "in Ceph"],
  ])("judges %s", (directory, reason) => {
    expect(unfitReason(mountinfo, directory, "/var/lib/microceph")).toEqual(
      reason && expect.stringContaining(reason),
    );
  });
});

const day = (number: number): number => Date.UTC(2026, 0, number, 2);
/** The data and the catalog of one day's backup. */
function backup(number: number, { host = "ours", tags = [] as string[] } = {}): Snapshot[] {
  return [
    { id: `data-${number}`, time: day(number), host, tags: ["share:a", `run:${number}`] },
    {
      id: `catalog-${number}`,
      time: day(number) + 1,
      host,
      tags: ["catalog", `run:${number}`, ...tags, `number:${number}`],
    },
  ];
}

/** Each catalog lists the data of its own day, or the data that it uses. */
function historyOf(snapshots: Snapshot[]): History {
  const empty: History = { host: "ours", snapshots, newest: null, copies: [], merged: [] };
  return catalogsOf(snapshots, "ours").reduce((history, one) => {
    const snapshot = /uses:([^,]+)/.exec(one.tags.join())?.[1] ?? one.id.replace("catalog", "data");
    const at = new Date(day(Number(snapshot.slice("data-".length)))).toISOString();
    const definition = { kind: "share", settings: { name: "a" } };
    const entries = [{ source: "share:a", definition, snapshot, at, removed: false }];
    return withCatalog(history, one, { at: new Date(one.time - 1).toISOString(), entries } as never);
  }, empty);
}

describe("retention", () => {
  const expired = (snapshots: Snapshot[], keep: string): string[] =>
    expiredSnapshots(historyOf(snapshots), { keep, now: day(400) }).map(({ id }) => id);

  it("keeps the newest backup of each period", () => {
    // 4 January 2026 is a Sunday.
    const snapshots = [3, 4, 5, 6, 7].flatMap((number) => backup(number));
    expect(expired(snapshots, "2d,2w")).toEqual(["catalog-5", "catalog-3", "data-3", "data-5"]);
  });

  it("keeps all backups of the last 24 hours", () => {
    expect(expired([...backup(400), ...backup(401)], "1y")).toEqual([]);
  });

  it("keeps a backup from the future, and does not count it", () => {
    const snapshots = [1, 2, 2000, 4].flatMap((number, at) => backup(number, { tags: [`number:${at}`] }));
    expect(expired(snapshots, "2d")).toEqual(["catalog-1", "data-1"]);
  });

  it("keeps the same real backups with and without a week of backups from the future", () => {
    const keptAfter = (days: readonly number[]): string[] => {
      let stored: Snapshot[] = [];
      for (const [position, number] of days.entries()) {
        stored.push(...backup(number, { tags: [`number:${position}`] }));
        if (number > 1000) continue;
        const doomed = expiredSnapshots(historyOf(stored), { keep: "7d,4w,12mo", now: day(number) });
        stored = stored.filter((one) => !doomed.includes(one));
      }
      return stored.filter(({ time }) => time < day(1000)).map(({ id }) => id);
    };
    const from = (first: number, length: number): number[] => Array.from({ length }, (_, n) => first + n);
    expect(keptAfter([...from(1, 70), ...from(2000, 7), ...from(71, 10)])).toEqual(keptAfter(from(1, 80)));
  });

  it("keeps the last complete backup, and old data that a later catalog uses", () => {
    const failed = { tags: ["incomplete", "uses:data-1"] };
    const snapshots = [...backup(1), ...backup(2), ...backup(3, failed), ...backup(4, failed)];
    expect(expired(snapshots, "1d")).toEqual(["catalog-3", "catalog-1", "data-3"]);
  });

  it("deletes no data that a catalog may need while it cannot be read", () => {
    const snapshots = [1, 2, 3].flatMap((number) => backup(number));
    const history = { ...historyOf(snapshots), merged: ["catalog-1", "catalog-3"] };
    expect(expiredSnapshots(history, { keep: "2d", now: day(400) })).toMatchObject([{ id: "catalog-1" }]);
  });

  it("holds the oldest backup if a change began before all backups", () => {
    const history = historyOf([2, 3, 4].flatMap((number) => backup(number)));
    const holds = [{ source: "share:a", before: new Date(day(1)).toISOString() }];
    expect([...holdsByBackup(history, holds).keys()]).toEqual(["catalog-2"]);
    expect(expiredSnapshots(history, { keep: "1d", now: day(400), holds })).toMatchObject([
      { id: "catalog-3" },
      { id: "data-3" },
    ]);
  });

  it("leaves other clusters, other programs and a backup in progress alone", () => {
    const manual = { id: "manual", time: day(1), host: "ours", tags: [] };
    const snapshots = [manual, ...backup(2, { host: "theirs" }), ...backup(3), ...backup(4).slice(0, 1)];
    expect(expired(snapshots, "1d")).toEqual([]);
  });
});

describe("the choice of what to restore", () => {
  const both = [...backup(1, { host: "lost" }), ...backup(2, { host: "lost" }), ...backup(3)];
  const wanted = { id: undefined, ownHost: "ours", isEverything: true };

  it("does not rebuild from the new cluster's own, empty backup", () => {
    expect(() => chooseBackup(both, wanted)).toThrow(/catalog-3 \(this cluster.*catalog-2 \(lost/);
    expect(chooseBackup(both.slice(0, 4), wanted).id).toBe("catalog-2");
    expect(chooseBackup(both, { ...wanted, id: "catalog-1" }).id).toBe("catalog-1");
    expect(chooseBackup(both, { ...wanted, isEverything: false }).id).toBe("catalog-3");
  });

  it("takes the last backup for the newest, even if the clock of an earlier one was ahead", () => {
    const snapshots = [...backup(900, { tags: ["number:1"] }), ...backup(2, { tags: ["number:2"] })];
    expect(chooseBackup(snapshots, wanted).id).toBe("catalog-2");
  });

  it.each([
    [{ sources: [], as: "copy" }, "exactly one source"],
    [{ sources: ["image:vms/a"], path: "etc" }, "only to a share"],
    [{ sources: ["share:a"], path: "x/../../b" }, "without '..'"],
    [{ sources: ["bucket:docs"], as: "No Bucket" }, "not valid"],
  ])("refuses %j", (selection, reason) => expect(() => checkSelection(selection)).toThrow(reason));
});

describe("a failure of restic", () => {
  it.each([
    ["s3:http://nas/b", "Save(<key/1>) failed: client.PutObject: Access Denied.", "denies access"],
    ["s3:https://nas/b", "Save(<lock/1>) failed: client.PutObject: Access Denied.", "denies access"],
    ["s3:https://nas/b", "tls: failed to verify certificate: x509: unknown", "certificate is not trusted"],
  ])("gives the cause if %s answers: %s", (url, complaint, remedy) => {
    const failed = new MicrocephError("PROGRAM_FAILED", "restic ended with 1", { data: { exitCode: 1 } });
    expect(resticFailure(failed, { url, localDirectory: "/state/backup/" }, [complaint])).toMatchObject({
      code: "BACKUP_TARGET_UNREACHABLE",
      message: expect.stringContaining(remedy),
    });
  });

  it.each([
    ["unable to save snapshot: write /mnt/usb/data/00/tmp: no space left on device", "BACKUP_TARGET_FULL"],
    ["write /state/backup/work-1/restic-temp-pack-1: no space left on device", "PROGRAM_FAILED"],
    [
      "Save(<data/1>) failed: dial tcp 192.0.2.1:443: connect: connection refused",
      "BACKUP_TARGET_UNREACHABLE",
    ],
    ["subprocess python3: helper: no S3 gateway serves the bucket (Connection refused)", "PROGRAM_FAILED"],
  ])("blames the target only for its own faults: %s", (complaint, code) => {
    const failed = new MicrocephError("PROGRAM_FAILED", "restic ended with 1", { data: { exitCode: 1 } });
    const error = resticFailure(failed, { url: "/mnt/usb", localDirectory: "/state/backup/" }, [complaint]);
    expect(asFullTarget(error, "/mnt/usb")).toMatchObject({ code });
  });
});

it.each([
  ["Save", "Quota exceeded for quota metric 'Write requests' and limit 'Write requests per minute'", false],
  ["Load", "Rate limit quota exceeded, please slow down", false],
  ["Save", "Bucket quota exceeded", true],
  ["Load", "Quota exceeded for egress per day", true],
])("gives up a request (%s) that fails with %s: %s", (request, text, isFinal) => {
  const url = "s3:https://s3.example.org/b";
  const complaint = `${request}(<data/1>) returned error, retrying after 1.5s: ${text}`;
  expect(isFinalRefusal(url, complaint)).toBe(isFinal);
  const failed = new MicrocephError("PROGRAM_FAILED", "restic ended with 1", { data: { exitCode: 1 } });
  const error = asFullTarget(resticFailure(failed, { url, localDirectory: "/state/" }, [complaint]), url);
  expect((error as MicrocephError).code.startsWith("BACKUP_TARGET_")).toBe(isFinal);
});
