import { afterEach, beforeEach, expect, it, vi } from "vitest";
import * as tasks from "#ceph/command/admin-task.ts";
import { refusedError } from "#ceph/command/arguments.ts";
import { exportEntry, exportsOf } from "#features/access/nfs/stored-exports.ts";
import { checkRemoval, withOwnId } from "#features/access/shares/checks.ts";
import { homeName } from "#features/access/shares/home-folders.ts";
import { runRemoval } from "#features/access/shares/jobs.ts";
import { checkRename, runRename } from "#features/access/shares/rename.ts";
import { connectedClients } from "#features/access/shares/share-text.ts";
import * as gateway from "#features/access/smb/applied.ts";
import { homeOf } from "#features/access/users/homes.ts";
import * as fileSystems from "#features/storage/file-systems/file-systems.ts";
import { backupHolds, heldSnapshots, massChangeEntry } from "#features/storage/share-volumes/change-holds.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import {
  displacedShares,
  findShare,
  idOfShare,
  importSubject,
  isImportInto,
  shareEntry,
  sharesOf,
  withName,
} from "#features/storage/share-volumes/stored-shares.ts";
import { ensureSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import * as changes from "#features/storage/snapshots/mass-changes/change-check.ts";
import { releaseHolds } from "#features/storage/snapshots/mass-changes/holding.ts";
import { setDefaultPolicy } from "#features/storage/snapshots/scheduling/policies.ts";
import {
  findPolicy,
  policyRow,
  targetNamed,
} from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Json } from "#ids/json.ts";
import type { CephWork } from "#node/define-job.ts";
import * as formats from "#node/member/formats/member-format.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { alice, sampleShare } from "./samples.ts";

beforeEach(() => {
  vi.spyOn(gateway, "untilApplied").mockResolvedValue(true);
  vi.spyOn(changes, "checkForMassChange").mockResolvedValue();
  vi.spyOn(formats, "formatOf").mockReturnValue(7);
  vi.spyOn(fileSystems, "fileSystemsOf").mockResolvedValue([partial({ name: "shares" })]);
});
afterEach(() => vi.restoreAllMocks());

const signal = new AbortController().signal;
const [first, second] = ["Büro Süd", "Équipe Nord"];

/** A member, and the metadata of Ceph's subvolumes by their IDs. */
function office() {
  const services: Record<string, Json> = {};
  const subvolumes = new Map<string, Record<string, string>>();
  const commands: string[] = [];
  const run = async (words: readonly string[]): Promise<Json> => {
    commands.push(words.slice(1, 4).join(" "));
    const isNested = ["metadata", "snapshot"].includes(words[2] ?? "");
    const [verb, , id = "", key = "", value = ""] = words.slice(isNested ? 3 : 2);
    if (words[1] === "subvolumegroup") return null;
    if (!isNested && verb === "ls") return [...subvolumes.keys()].map((name) => ({ name }));
    if (!isNested && verb === "create") subvolumes.getOrInsert(id, {});
    const metadata = subvolumes.get(id);
    if (metadata === undefined) throw refusedError(words, { errno: "ENOENT", message: "no subvolume" });
    if (verb === "info") return { path: `/volumes/microceph-shares/${id}/0a1b`, bytes_used: 1 };
    if (verb === "rm") subvolumes.delete(id);
    if (verb === "set") metadata[key] = value;
    return words[2] === "metadata" ? metadata : [];
  };
  vi.spyOn(tasks, "runAsAdmin").mockImplementation(async (_, { request }) => {
    const { ids, key } = request as { ids: string[]; key: string };
    return ids
      .map((id) => subvolumes.get(id)?.[key])
      .map((hex) => ({ name: hex ? Buffer.from(hex, "hex").toString() : null, site: null }));
  });
  const cluster = partialMember({
    deps: { now: () => 0, cephNode: { deps: { paths: {} } } },
    document: {
      view: () => ({ services: { ...services } }),
      setService: (key, value) =>
        value === null ? delete services[key] : Object.assign(services, { [key]: value }),
    },
  });
  const work = {
    ...partial<CephWork>({ ceph: { run }, daemon: { notifyShareRenamed() {} }, report() {} }),
    cluster,
    signal,
  };
  const removal = (name: string, deletes: boolean) =>
    checkRemoval({ name, delete_files: deletes, confirmed: true }, work);
  const runRemove = (request: Awaited<ReturnType<typeof removal>>) =>
    runRemoval(request, { ...work, memory: null, remember() {} });
  const now = () => cluster.document.view().services;
  return {
    ...{ services, subvolumes, commands, cluster, work, removal, runRemove, now },
    async create(name: string, changes: Partial<Share> = {}): Promise<Share> {
      const settings = await withOwnId(sampleShare({ name, ...changes }), work);
      const share = { ...sampleShare(settings), path: await ensureSubvolume(work.ceph, settings, signal) };
      await setDefaultPolicy(cluster, work.ceph, share, signal);
      shareEntry.put(cluster.document, share);
      return share;
    },
    rename: async (name: string, to: string) =>
      runRename(await checkRename({ name, new_name: to, consent: true }, work), work),
    remove: async (name: string, deletes: boolean) => runRemove(await removal(name, deletes)),
    policyOf: (name: string) => policyRow(now(), findPolicy(now(), targetNamed(now(), name))),
  };
}

it("renames with one command that changes Ceph, and keeps the policy and the holds", async () => {
  const { create, rename, commands, cluster, now, policyOf } = office();
  const share = await create(first);
  const hold = { share: first, path: share.path, before: "2026-03-04T10:00:00.000Z", snapshot: "good" };
  massChangeEntry.put(cluster.document, { ...hold, isHeld: true, isShareWide: true, losses: [] }, "one");
  commands.length = 0;
  await rename(first, second);
  expect(commands).toEqual(["subvolume ls shares", "subvolume metadata set"]);
  expect(sharesOf(now())).toEqual([{ ...share, name: second, id: idOfShare(share) }]);
  expect([policyOf(second)?.target, policyOf(first)]).toEqual([`share:${second}`, null]);
  expect([second, first].map((name) => heldSnapshots(now(), targetNamed(now(), name)))).toEqual([
    ["good"],
    [],
  ]);
  expect(backupHolds(now())).toMatchObject([{ source: `share:${second}`, shareId: idOfShare(share) }]);
  expect(() => releaseHolds(cluster, targetNamed(now(), first), true)).toThrow("has no held");
  await rename(second, first.toUpperCase());
  expect(sharesOf(now())).toEqual([{ ...share, name: first.toUpperCase() }]);
});

it.each([true, false])(
  "keeps a new share with the former name apart (renamed share removed: %s)",
  async (isRemoved) => {
    const { create, rename, remove, subvolumes, policyOf } = office();
    const share = await create(first);
    await rename(first, second);
    if (isRemoved) await remove(second, false);
    await expect(remove(first, true)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect((await create(first)).path).not.toBe(share.path);
    await remove(first, true);
    expect([...subvolumes.keys()]).toEqual([idOfShare(share)]);
    expect((await create(second)).path).toBe(share.path);
    expect(policyOf(second)).not.toBeNull();
  },
);

it("finds files without a recorded name by their share's name, and by their ID", async () => {
  const { create, remove, subvolumes } = office();
  const id = idOfShare({ name: first });
  subvolumes.set(id, {});
  expect(idOfShare(await create(id))).toBe(id);
  await remove(id, true);
  subvolumes.set(id, {});
  await remove(first, true);
  expect(subvolumes.size).toBe(0);
});

it("refuses a name that a share or kept files have, and any rename before format 7", async () => {
  const { create, rename, remove } = office();
  await create(first);
  await create(second);
  await expect(rename(first, second.toLowerCase())).rejects.toThrow("already exists");
  await remove(second, false);
  await expect(rename(first, second)).rejects.toThrow("still exist");
  vi.mocked(formats.formatOf).mockReturnValue(6);
  await expect(rename(first, "other")).rejects.toMatchObject({ code: "MEMBERS_NOT_UPGRADED" });
});

it("deletes no files for their former name, even on a member that has not seen the rename", async () => {
  const { create, rename, remove, removal, runRemove, services, subvolumes } = office();
  await create(first);
  const [confirmed, outdated] = [await removal(first, true), { ...services }];
  await rename(first, second);
  await expect(runRemove({ ...confirmed, deleteFiles: false })).rejects.toMatchObject({
    code: "SHARE_CHANGED",
  });
  Object.assign(services, outdated);
  await expect(runRemove(confirmed)).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  await expect(remove(first, true)).rejects.toThrow(`has renamed that share to ${second}`);
  expect(subvolumes.size).toBe(1);
  // The refusal's advice.
  await rename(first, first);
  await remove(first, true);
  expect(subvolumes.size).toBe(0);
});

it("resumes without touching a new share that has the former name", async () => {
  const { create, work, now } = office();
  await create(first);
  const request = await checkRename({ name: first, new_name: second, consent: true }, work);
  await runRename(request, work);
  await create(first);
  const before = now();
  await runRename(request, work);
  expect(now()).toEqual(before);
});

it("numbers the share that loses a name in a merge, and never hands that name back unasked", async () => {
  const { create, remove, cluster, now } = office();
  const shares = [await create("a"), await create("b"), await create(second)];
  for (const share of shares) shareEntry.put(cluster.document, withName(share, second));
  const names = [second, `${second} (2)`, `${second} (3)`];
  expect(names.map((name) => findShare(now(), name)?.path)).toEqual([2, 0, 1].map((at) => shares[at]?.path));
  expect(displacedShares(now())).toHaveLength(2);
  await remove(second, true);
  expect(sharesOf(now()).map(({ name }) => name)).toEqual(names.slice(1));
});

it("moves the NFS export with its rights", async () => {
  const { create, rename, cluster, now } = office();
  const { fs, path } = await create(first, { nfs: true });
  const rights = { fs, path, readOnly: true, squash: "root" as const, clients: ["192.0.2.7"] };
  exportEntry.put(cluster.document, { id: 1, pseudo: `/${first}`, ...rights });
  await rename(first, second);
  expect(exportsOf(now())).toMatchObject([{ pseudo: `/${second}`, ...rights }]);
});

it("keeps a renamed home folder and a share's imports", async () => {
  const { create, rename, cluster, now } = office();
  const home = await create("alice");
  await rename("alice", second);
  const later = await create("alice");
  expect(homeOf({ ...alice, home: "alice" }, sharesOf(now()))).toBe(second);
  expect(homeName("alice", cluster, [])).toBe("alice-2");
  expect([withName(home, second), later].map((one) => isImportInto(one, importSubject(home)))).toEqual([
    true,
    false,
  ]);
});

it("names only the share's own SMB clients", () => {
  const session = (address: string, share: string) => ({
    ...{ protocol: "smb" as const, address, users: ["alice"], shares: [share] },
    open_files: { count: 1, listed: [{ share, path: "letter", writing: true }] },
  });
  expect(
    connectedClients({ name: first, hasNfs: false }, [
      session("192.0.2.7", first),
      session("192.0.2.8", second),
    ]),
  ).toEqual(["alice at 192.0.2.7, with files open for writing"]);
});
