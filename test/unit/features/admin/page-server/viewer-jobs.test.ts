import { expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import { searchJob } from "#features/protection/backup/finding/search-job.ts";

const at = "2026-03-01T00:00:00.000Z";
const restore: Job = {
  id: "1",
  kind: "snapshot.restore",
  state: "failure",
  progress: 40,
  step: "copying diary.txt",
  result: { restored_to: "diary.txt" },
  error: { code: "NOT_FOUND", message: "diary.txt does not exist" },
  createdAt: at,
  updatedAt: at,
};

it("hides the file names of a restore from viewers, and leaves other jobs alone", () => {
  const other = { ...restore, kind: "disk.add", step: "", result: null, error: null };
  const shown = [forViewer("jobs", [restore, other]), forViewer("waitForJob", restore)];
  expect(JSON.stringify(shown)).not.toContain("diary");
  expect(shown).toMatchObject([[{ progress: 40 }, other], { error: { code: "NOT_FOUND" } }]);
});

it("hides the result of a search from viewers", () => {
  expect(JSON.stringify(forViewer("job", { ...restore, kind: searchJob.kind }))).not.toContain("diary");
});

it("hides the error and the result of every job from viewers", () => {
  const shown = forViewer("job", { ...restore, kind: "share.remove", step: "failed" });
  expect(JSON.stringify(shown)).not.toContain("diary");
});
