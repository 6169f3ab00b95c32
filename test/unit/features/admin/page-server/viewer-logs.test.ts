import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { lastLoggedError } from "#ceph/daemons/last-error.ts";
import { checkCall } from "#features/admin/page-server/call-check.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";

it("hides a daemon's last error from viewers wherever it is quoted, and its secrets from everybody", async () => {
  const directory = await mkdtemp(join(tmpdir(), "viewer-logs-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const paths = cephPaths(directory);
  await mkdir(join(paths.supervisors, "mds.n1"), { recursive: true });
  const line = "2026-03-01T12:00:00.000+0000 7f00 -1 cannot open /a›diary.txt with password=Hunter2";
  await writeFile(join(paths.supervisors, "mds.n1", "log"), `${line}\n`);
  const error = await lastLoggedError({ paths }, "mds.n1");
  expect(error).toMatch(/diary\.txt with password=\(hidden\)/);
  const status = { evidence: [`Its last error: ${error}.`], cut: `${error?.slice(0, 30)} → restart it` };
  const shown = JSON.stringify(forViewer("status", status));
  expect(shown).not.toContain("diary");
  expect(shown).toContain("Its last error: (a line of the log, which administrators can see).");
});

it("hides the end of the log that a failed installation reports", () => {
  const error = "it did not keep working. Its log ends with:\ncannot open diary.txt\nexit 1";
  expect(forViewer("hostState", { task: { error } })).toEqual({
    task: { error: "it did not keep working. Administrators can see the end of its log." },
  });
});

it.each([
  ...[
    "shareSessions",
    "jobLog",
    "problemReport",
    "findFiles",
    "snapshotFiles",
    "backupFiles",
    "failedImport",
  ],
  ...["nodeLogs", "events", "smbOpenFiles"],
])("refuses %s to a viewer", (name) => {
  expect(() => checkCall({ name, input: {} }, "viewer")).toThrow(
    expect.objectContaining({ code: "PERMISSION_DENIED" }),
  );
});
