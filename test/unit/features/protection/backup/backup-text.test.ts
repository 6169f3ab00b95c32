import { expect, it } from "vitest";
import { addedText, targetTable } from "#features/protection/backup/backup-text.ts";
import type { BackupTarget } from "#features/protection/backup/contract.ts";

const target: BackupTarget = {
  name: "usb",
  url: "/mnt/usb",
  kind: "directory",
  node: "n1",
  plan: {
    every_seconds: null,
    at: "02:00",
    keep: "7d",
    limit_bytes: null,
    exclude: [],
    verify_every_seconds: null,
  },
  running: { operation: "verify", node: "n1", job: "1", since: "2026-01-01T00:00:00.000Z" },
  next_backup_at: null,
  last_backup: null,
  last_success_at: null,
  last_verify: null,
};

it("does not claim that an existing repository has never had a backup", () => {
  expect(addedText({ ...target, created: false })).toContain(
    "Last backup  none since this target was added\n",
  );
  expect(targetTable([target]).rows[0]?.slice(3, 5)).toEqual(["none since added", "none since added"]);
});

it("does not show an operation as running while its member is offline", () => {
  const { rows } = targetTable([target, { ...target, node_offline: true }]);
  expect(rows.map((row) => row.at(-1))).toEqual(["being checked now", "waiting for n1, which is offline"]);
});
