import { expect, it } from "vitest";
import { refuseExposingRetainedFiles } from "#features/access/shares/checks.ts";
import type { Call } from "#node/call.ts";
import { partial } from "#test/support/partial-member.ts";
import { sampleShare } from "./samples.ts";

it.each([
  { hasDefaultUsers: true, bytes: 1, snapshots: [], outcome: "SHARE_EXPOSED" },
  { hasDefaultUsers: true, bytes: 0, snapshots: [{ name: "before" }], outcome: "SHARE_EXPOSED" },
  { hasDefaultUsers: true, bytes: 0, snapshots: [], outcome: "accepted" },
  { hasDefaultUsers: false, bytes: 1, snapshots: [], outcome: "accepted" },
])("gives kept files only to named users: %j", async ({ hasDefaultUsers, bytes, snapshots, outcome }) => {
  const share = sampleShare();
  const call = partial<Call>({
    cluster: { document: { view: () => ({ services: {} }) } },
    ceph: {
      run: async (args) => (args.includes("info") ? { path: share.path, bytes_used: bytes } : snapshots),
    },
    signal: new AbortController().signal,
  });
  const result = await refuseExposingRetainedFiles(share, hasDefaultUsers, call).then(
    () => "accepted",
    ({ code }) => code,
  );
  expect(result).toBe(outcome);
});
