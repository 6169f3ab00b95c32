// A deletion that resumes on a member whose document knows nothing of what has happened meanwhile.
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { checkRemoval } from "#features/access/shares/checks.ts";
import { runRemoval } from "#features/access/shares/jobs.ts";
import * as gateway from "#features/access/smb/applied.ts";
import { heldChanges, massChangeEntry } from "#features/storage/share-volumes/change-holds.ts";
import { ensureSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import * as changes from "#features/storage/snapshots/mass-changes/change-check.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleShare, servicesWith } from "./samples.ts";

beforeEach(() => {
  vi.spyOn(gateway, "untilApplied").mockResolvedValue(true);
  vi.spyOn(changes, "checkForMassChange").mockResolvedValue();
});
afterEach(() => vi.restoreAllMocks());

const signal = new AbortController().signal;
const photos = sampleShare();

async function interruptedDeletion() {
  const state = {
    now: 0,
    path: photos.path as string | null,
    memory: null as { startedAt: number } | null,
    whileListingSnapshots: async (): Promise<unknown> => undefined,
  };
  const metadata: Record<string, string> = {};
  const services = { ...servicesWith(photos) };
  const run = async (words: readonly string[]): Promise<Json> => {
    const [, , noun, verb, , , key = "", value = ""] = words;
    if (state.path === null) throw refusedError(words, { errno: "ENOENT", message: "no subvolume" });
    if (noun === "info") return { path: state.path, bytes_used: 1 };
    if (noun === "rm") state.path = null;
    if (noun === "snapshot") await state.whileListingSnapshots();
    if (verb === "set") metadata[key] = value;
    return noun === "metadata" ? metadata : [];
  };
  const ceph = { run } as Pick<CephCommands, "run"> as CephCommands;
  const cluster = partialMember({
    deps: { now: () => state.now },
    document: {
      view: () => ({ services }),
      setService: (key, value) =>
        value === null ? delete services[key] : Object.assign(services, { [key]: value }),
    },
  });
  const call = { cluster, ceph, signal };
  const removal = await checkRemoval({ name: "photos", delete_files: true, confirmed: true }, call);
  const remember = (memory: typeof state.memory): void => {
    state.memory = memory;
  };
  const resume = (report = (): void => undefined) =>
    runRemoval(removal, {
      ...call,
      id: "job",
      memory: state.memory,
      isResumed: state.memory !== null,
      remember,
      report,
      atEnd: () => undefined,
    });
  await expect(resume(() => expect.fail("killed"))).rejects.toThrow("killed");
  return { state, ceph, cluster, resume };
}

it("completes after a restart, even if the subvolume is already deleted", async () => {
  const { state, resume } = await interruptedDeletion();
  state.now += 60_000;
  await resume();
  expect(state.path).toBeNull();
  expect(await resume()).toMatchObject({ name: "photos" });
});

it.each(["replaced", "taken over", "left for a day"])("keeps a subvolume that was %s", async (event) => {
  const { state, ceph, resume } = await interruptedDeletion();
  if (event === "replaced") state.path = `${photos.path}2`;
  else if (event === "taken over") await ensureSubvolume(ceph, photos, signal);
  else state.now += 86_400_000;
  await expect(resume()).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  expect(state.path).not.toBeNull();
});

it("keeps a subvolume that a new share takes over while the deletion is running", async () => {
  const { state, ceph, resume } = await interruptedDeletion();
  state.whileListingSnapshots = () => ensureSubvolume(ceph, photos, signal);
  await expect(resume()).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  expect(state.path).not.toBeNull();
});

it("forgets the held snapshot that it has deleted, and keeps the backup held", async () => {
  const { cluster, resume } = await interruptedDeletion();
  const hold = { share: "photos", path: photos.path, before: "2026-03-04T10:00:00.000Z", snapshot: "good" };
  massChangeEntry.put(cluster.document, { ...hold, isHeld: true, isShareWide: true, losses: [] }, "photos.1");
  await resume();
  expect(heldChanges(cluster.document.view().services)).toMatchObject([{ ...hold, snapshot: null }]);
});
