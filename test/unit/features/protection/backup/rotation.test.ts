import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import * as access from "#features/protection/backup/access.ts";
import { passphraseText, planText } from "#features/protection/backup/backup-text.ts";
import * as diskMounts from "#features/protection/backup/disks/disk-mounts.ts";
import { feature } from "#features/protection/backup/feature.ts";
import { backupJob } from "#features/protection/backup/jobs.ts";
import { operate } from "#features/protection/backup/operations.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { resticFailure } from "#features/protection/backup/restic/restic-errors.ts";
import * as expiry from "#features/protection/backup/restoring/active-restores.ts";
import * as saving from "#features/protection/backup/saving/make-backup.ts";
import { backupConditions, dueOperation } from "#features/protection/backup/schedule.ts";
import { changePlan } from "#features/protection/backup/targets/change-plan.ts";
import { testPassphrase } from "#features/protection/backup/targets/passphrase.ts";
import { DiskRotation } from "#features/protection/backup/targets/rotation.ts";
import { savedTargets } from "#features/protection/backup/targets/saved-targets.ts";
import {
  changeState,
  disksIn,
  removedEntry,
  settingsEntry,
  type TargetState,
} from "#features/protection/backup/targets/stored-targets.ts";
import { addTarget, removeDisk, removeTarget } from "#features/protection/backup/targets/targets.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { fakeMember, first, twoDisks } from "./two-disks.ts";

const [second, third] = ["second passphrase", "third passphrase"];
const dayMs = 86_400_000;

/** Keeps the passphrases of each disk in memory, which saves hundreds of starts of restic. */
function simulateKeys(ids: Readonly<Record<"a" | "b", string | undefined>>): Record<"a" | "b", Set<string>> {
  const keys = { a: new Set([first]), b: new Set([first]) };
  vi.spyOn(Repository, "use").mockImplementation(async ({ location, secrets: { passphrase } }, work) => {
    const disk = (await readlink(location.url)).endsWith("a") ? "a" : "b";
    const opened = (): Set<string> => {
      if (keys[disk].has(passphrase)) return keys[disk];
      throw new MicrocephError("BACKUP_PASSPHRASE_WRONG", "wrong passphrase");
    };
    const repository: Partial<Repository> = {
      id: async () => opened() && (ids[disk] ?? ""),
      keys: async () => (keys[disk].has(passphrase) ? { opened: passphrase, others: [] } : null),
      addKey: async (added) => void opened().add(added),
      removeKey: async (removed) => void opened().delete(removed),
    };
    return work(repository as Repository);
  });
  return keys;
}

function backedUpAndChecked(time: number): Partial<TargetState> {
  const at = new Date(time).toISOString();
  const outcome = { at, error: null };
  return {
    attemptedAt: at,
    lastSuccessAt: at,
    firstStoredAt: at,
    verifyAttemptedAt: at,
    lastBackup: outcome,
    lastVerify: outcome,
  };
}

describe.skipIf(!isInstalled("restic"))("disks that take turns, with restic", { timeout: 180_000 }, () => {
  afterEach(() => void vi.restoreAllMocks());

  it("shows a rebuild of the monitors that the credentials of an earlier backup are outdated", async () => {
    const { services, work, url, plug, setPassphrase, a, b } = await twoDisks();
    const changedBy = async (act: () => Promise<unknown>): Promise<string[]> => {
      const versions = () =>
        feature.monitorRecords?.(services).map(({ name, version }) => [name, version]) ?? [];
      const before = new Map(versions() as [string, string][]);
      await act();
      return versions().flatMap(([name = "", version]) => (before.get(name) === version ? [] : name));
    };
    await plug("a");
    const addAgain = () => addTarget({ name: "usb", url, passphrase: first }, work);
    expect(await changedBy(addAgain)).toEqual([access.secretsKey(a)]);
    await plug("b");
    await addAgain();
    expect(await changedBy(() => setPassphrase(second))).toEqual([b, a].map(access.secretsKey));
  });

  it("adds a disk although the monitors stop answering as soon as the target has changed", async () => {
    const { base, services, work, url, plug, target } = await twoDisks();
    await createCheapRepository(join(base, "c"), second);
    await plug("c");
    const before = JSON.stringify(services);
    const read = work.ceph.secret;
    vi.spyOn(work.ceph, "secret").mockImplementation((key, call) => {
      if (JSON.stringify(services) === before) return read(key, call);
      throw new MicrocephError("DEADLINE_EXCEEDED", "ceph did not finish in 15000 ms");
    });
    const { disks } = await addTarget({ name: "usb", url, passphrase: second }, work);
    expect([disks?.length, target().state.passphrase]).toEqual([3, "separate"]);
  });

  it("backs up a returning disk before its check, and reports nothing overdue", async () => {
    const { a, b, cluster, world, target, swapTo } = await twoDisks();
    const verifyAttemptedAt = new Date(world.now - 7 * dayMs).toISOString();
    changeState(cluster, a, () => ({
      ...backedUpAndChecked(world.now),
      verifyAttemptedAt,
      firstStoredAt: verifyAttemptedAt,
    }));
    world.now += 30 * dayMs;
    changeState(cluster, b, () => backedUpAndChecked(world.now));
    await swapTo("a");
    expect(target().id).toBe(a);
    expect(dueOperation(target(), world.now)).toBe("backup");
    expect(backupConditions(target(), world.now)).toEqual([]);
    expect(backupConditions(target(), world.now + 3 * dayMs).map(({ code }) => code)).toEqual([
      "BACKUP_OVERDUE",
      "BACKUP_CHECK_OVERDUE",
    ]);
  });

  it("gives each of two connected disks its turn, even if a backup takes longer than the interval", async () => {
    const { a, b, cluster, world, work, target } = await twoDisks();
    vi.spyOn(diskMounts, "fileSystemIn").mockReturnValue("uuid");
    vi.spyOn(access, "requireSameRepository").mockResolvedValue();
    changeState(cluster, a, () => backedUpAndChecked(world.now));
    world.now += dayMs;
    changeState(cluster, b, () => backedUpAndChecked(world.now));
    const used: string[] = [];
    for (let night = 0; night < 4; night += 1) {
      world.now += 2 * dayMs;
      used.push(await operate("backup", target(), work, async (on) => on.target.id));
    }
    expect(used).toEqual([a, b, a, b]);
  });

  it("backs up to the healthy one of two disks, names the failing disk, and returns to it", async () => {
    const { a, b, url, cluster, world, work, target } = await twoDisks();
    vi.spyOn(diskMounts, "fileSystemIn").mockReturnValue("uuid");
    vi.spyOn(access, "requireSameRepository").mockResolvedValue();
    vi.spyOn(expiry, "deleteUnlessRestoring").mockResolvedValue(null);
    for (const id of [a, b]) changeState(cluster, id, () => backedUpAndChecked(world.now));
    const complaints = [
      `List(key): readdirent ${url}/keys: input/output error`,
      "wrong password or no key found",
    ];
    const timeout = new MicrocephError("DEADLINE_EXCEEDED", "restic");
    let dead = [b];
    vi.spyOn(saving, "makeBackup").mockImplementation(async () => {
      if (dead.includes(target().id))
        throw resticFailure(timeout, { url, localDirectory: "/cache" }, complaints);
      const catalog = { at: new Date(world.now).toISOString(), entries: [], failures: [] };
      return { id: target().id, catalog, addedBytes: 0 } as never;
    });
    const run = () =>
      backupJob.run(work.daemon, { name: "usb", id: target().id }, { ...work, memory: null, remember() {} });
    const texts = () => backupConditions(target(), world.now).map(({ text }) => text);
    expect(await run()).toMatchObject({
      id: a,
      omissions: [expect.stringContaining(`disk ${b} has failed`)],
    });
    expect(texts()).toEqual([expect.stringMatching(`disk ${b} of usb.*reconnect it.*backup run usb`)]);
    dead = [];
    expect(await run()).toMatchObject({ id: b, omissions: [] });
    expect(texts()).toEqual([]);

    dead = [a, b];
    await expect(run()).rejects.toMatchObject({ remedy: expect.stringContaining("reconnect the disk") });
    dead = [b];
    world.now += dayMs;
    for (let turn = 0; turn < 2; turn += 1) {
      await work.daemon.resident(DiskRotation).reconcile(work.signal);
      await run().catch(() => undefined);
    }
    expect(texts()).toEqual([expect.stringContaining(b)]);
    dead = [];
    world.now += 2 * 3_600_000;
    await work.daemon.resident(DiskRotation).reconcile(work.signal);
    expect([target().id, dueOperation(target(), world.now)]).toEqual([b, "backup"]);
  });

  it("keeps five years on a new target, and the rule of a target that gets another disk or is added again", async () => {
    const { url, base, cluster, world, work, target, plug } = await twoDisks();
    expect(target().plan.keep).toBe("7d,4w,12mo,5y");
    changePlan(cluster, "usb", { keep: "7d,4w,12mo", confirmed: true }, world.now);
    await createCheapRepository(join(base, "c"), first);
    await plug("c");
    expect((await addTarget({ name: "usb", url, passphrase: first }, work)).plan.keep).toBe("7d,4w,12mo");
    await removeTarget("usb", work);
    expect((await addTarget({ name: "usb", url, passphrase: first }, work)).plan.keep).toBe("7d,4w,12mo");
  });

  it("gives a disk that has missed a shorter rule its own grace period, but only once", async () => {
    const { cluster, world, target, row, swapTo } = await twoDisks();
    const { keep } = target().plan;
    const endGrace = (): void => {
      world.now += 8 * dayMs;
      changePlan(cluster, "usb", { confirmed: true }, world.now);
    };
    changePlan(cluster, "usb", { keep: "7d" }, world.now);
    endGrace();
    await swapTo("a");
    expect(row()).toMatchObject({ plan: { keep: "7d" }, grace: { keep } });
    const until = row().grace?.until ?? "";
    expect(Date.parse(until) - world.now).toBeCloseTo(7 * dayMs, -3);
    world.now += dayMs;
    await swapTo("b");
    expect(row().grace).toEqual({ keep, until });
    endGrace();
    for (const disk of ["a", "b"]) {
      await swapTo(disk);
      expect(target().plan.keep, disk).toBe("7d");
    }
  });

  it("keeps damage and checks with their disk, and still reports an absent disk's damage", async () => {
    const { b, cluster, world, target, swapTo } = await twoDisks();
    const checks = { damage: "a pack is missing", passedChecks: 3, wrongSnapshot: "01234567" };
    changeState(cluster, b, () => checks);
    await swapTo("a");
    expect(target().state).toMatchObject({ damage: null, passedChecks: 0 });
    expect(backupConditions(target(), world.now)).toMatchObject([{ code: "BACKUP_CHECK_FAILED" }]);
    await swapTo("b");
    expect(target().state).toMatchObject(checks);
  });

  it("reads and writes the connected disk right after a swap, with that disk's own passphrase", async () => {
    const { a, work, target, plug, row } = await twoDisks(second);
    await plug("a");
    expect((await work.daemon.resident(DiskRotation).diskToRead(work, target())).id).toBe(a);
    expect(await operate("backup", target(), work, async (on) => on.passphrase)).toBe(first);
    expect(target()).toMatchObject({
      id: a,
      state: { lastBackup: { error: null } },
      otherDisks: [{ state: { lastBackup: null } }],
    });
    expect(row().disks?.map(({ passphrase }) => passphrase)).toEqual(["separate", "separate"]);
  });

  it("tests a passphrase for every disk, and names the disks that need another one", async () => {
    const { a, b, work } = await twoDisks(second);
    expect(await testPassphrase(work, "usb", first)).toEqual([b]);
    expect(await testPassphrase(work, "usb", `${second} `)).toEqual([a]);
    await expect(testPassphrase(work, "usb", third)).rejects.toMatchObject({
      code: "BACKUP_PASSPHRASE_WRONG",
    });
  });

  it("changes nothing on an unknown disk that has the same passphrase", async () => {
    const { base, work, target, swapTo, setPassphrase, opens } = await twoDisks();
    await createCheapRepository(join(base, "c"), first);
    await swapTo("c");
    await expect(operate("backup", target(), work, vi.fn())).rejects.toThrow("another repository");
    await expect(setPassphrase(second)).rejects.toThrow("another repository");
    expect(await opens("c", first)).toBe(true);
  });

  it("names the disk that has missed two passphrases, and gives it the last one when it returns", async () => {
    const { a, url, work, row, plug, swapTo, setPassphrase, opens } = await twoDisks();
    await setPassphrase(second);
    const text = passphraseText(await setPassphrase(third));
    expect(text).toContain(`the disk ${a} still needs`);
    expect(text).not.toContain("No other passphrase");
    expect(planText(row())).toContain(`${a}: no complete backup, NEEDS THE OLD PASSPHRASE`);
    // A script for an earlier version adds the target again after each swap.
    await plug("a");
    await addTarget({ name: "usb", url, passphrase: first }, work);
    await swapTo("a");
    expect([await opens("a", first), await opens("a", second), await opens("a", third)]).toEqual([
      false,
      false,
      true,
    ]);
    expect(row().disks?.map(({ passphrase }) => passphrase)).toEqual(["shared", "shared"]);
  });

  it("still backs up to a disk whose passphrase cannot be changed, and tries again next time", async () => {
    const { work, target, plug, setPassphrase, addKey } = await twoDisks();
    const backUp = () => operate("backup", target(), work, async (on) => on.passphrase);
    await setPassphrase(second);
    await plug("a");
    addKey.mockRejectedValueOnce(new Error("no space left on device"));
    expect([await backUp(), target().state.passphrase]).toEqual([first, "old"]);
    expect([await backUp(), target().state.passphrase]).toEqual([second, "shared"]);
  });

  it("ends with one passphrase on both disks after a crash at any write of a change and a swap", async () => {
    const { world, row, swapTo, setPassphrase, target, restart } = await twoDisks();
    const keys = simulateKeys({ a: target().otherDisks?.[0]?.repositoryId, b: target().repositoryId });
    for (let writes = 1, hasCrashed = true; hasCrashed; writes += 1) {
      const passphrase = `passphrase ${writes}`;
      world.writesLeft = writes;
      const [change] = await Promise.allSettled([setPassphrase(passphrase)]);
      if (change.status === "fulfilled") await Promise.allSettled([swapTo("a")]);
      hasCrashed = world.writesLeft < 0;
      restart();
      // The job resumes, and finds that the disks were swapped meanwhile.
      await swapTo("a");
      if (change.status === "rejected") await setPassphrase(passphrase);
      await swapTo("b");
      expect(keys, `${writes} writes`).toEqual({ a: new Set([passphrase]), b: new Set([passphrase]) });
      expect(
        row().disks?.map((one) => one.passphrase),
        `${writes} writes`,
      ).toEqual(["shared", "shared"]);
    }
  });

  it("removes a lost disk, even the one in use, but not the last disk", async () => {
    const { a, b, work, secrets, target, swapTo } = await twoDisks();
    await removeDisk({ name: "usb", disk: b }, work);
    await swapTo("b");
    expect(target()).toMatchObject({ id: a, otherDisks: [] });
    expect([...secrets.keys()]).toEqual([expect.stringContaining(a)]);
    await expect(removeDisk({ name: "usb", disk: b }, work)).rejects.toMatchObject({ code: "NOT_FOUND" });
    await expect(removeDisk({ name: "usb", disk: a }, work)).rejects.toThrow("the only disk");
  });

  it.each(["this", "an earlier"])(
    "deletes all passphrases when %s version removes the target",
    async (version) => {
      const { cluster, work, secrets, services, swapTo } = await twoDisks();
      if (version === "this") await removeTarget("usb", work);
      else {
        settingsEntry.remove(cluster.document, "usb");
        await swapTo("b");
      }
      expect(secrets.size).toBe(0);
      expect(Object.keys(services).map((key) => key.split(".")[1])).toEqual(["removed", "removed"]);
    },
  );

  it("keeps both disks when an earlier version drops the new fields of the disk in use", async () => {
    const { a, b, cluster, swapTo } = await twoDisks();
    changeState(cluster, b, () => ({ disk: undefined, returnedAt: undefined }));
    await swapTo("a");
    expect(disksIn(cluster).map(({ id }) => id)).toEqual([a, b]);
  });

  it("rebuilds from either disk, and keeps the plan for the other", async () => {
    const { services, target } = await twoDisks();
    const rebuilt = fakeMember();
    const open = { id: target().otherDisks?.[0]?.repositoryId ?? "", url: "/mnt/new", addAs: vi.fn() };
    const notes: (string | null)[] = [];
    for (const setting of savedTargets({ services }, rebuilt.cluster, open))
      if ("restore" in setting) notes.push(await setting.restore());
    expect(notes).toEqual([expect.stringContaining("backup target add usb"), null]);
    expect(open.addAs.mock.calls).toEqual([["usb"]]);
    expect(removedEntry.all(rebuilt.services).size).toBe(2);
  });
});
