import { expect, it, vi } from "vitest";
import {
  announceRestore,
  deleteUnlessRestoring,
  isBeingRestoredFrom,
} from "#features/protection/backup/restoring/active-restores.ts";
import type { BackupSource, Saving } from "#features/protection/backup/saving/make-backup.ts";
import { unlessHalfRestored } from "#features/protection/backup/sources/inventory.ts";
import type { Json } from "#ids/json.ts";
import { serviceName } from "#state/document/entry-schemas.ts";
import { partialMember } from "#test/support/partial-member.ts";

it("protects a repository while a restore reads it, but for no more than a week after its member was lost", async () => {
  const services: Record<string, Json> = {};
  const setService = (key: string, value: Json): void =>
    void Object.assign(services, { [serviceName.parse(key)]: value });
  const member = partialMember({
    self: "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN",
    document: { setService },
  });
  const restore = announceRestore(member, { url: "/mnt/usb", now: () => 0 }, async () => {
    expect(isBeingRestoredFrom(services, "/mnt/usb", 1000)).toBe(true);
    expect(isBeingRestoredFrom(services, "/mnt/other", 1000)).toBe(false);
    expect(isBeingRestoredFrom(services, "/mnt/usb", 8 * 86_400_000)).toBe(false);
    throw new Error("the disk is gone");
  });
  await expect(restore).rejects.toThrow("the disk is gone");
  expect(isBeingRestoredFrom(services, "/mnt/usb", 1000)).toBe(false);
});

const self = "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN";

it("protects a repository during a restore that takes longer than a week", async () => {
  const services: Record<string, Json> = {};
  const setService = (key: string, value: Json): void => void Object.assign(services, { [key]: value });
  const member = partialMember({ self, document: { setService } });
  vi.useFakeTimers();
  await announceRestore(member, { url: "/mnt/usb", now: Date.now }, async () => {
    await vi.advanceTimersByTimeAsync(8 * 86_400_000);
    expect(isBeingRestoredFrom(services, "/mnt/usb", Date.now())).toBe(true);
  }).finally(() => vi.useRealTimers());
});

it("stops a running deletion when a restore begins", async () => {
  let isRestoring = false;
  const deletion = (signal: AbortSignal): Promise<null> =>
    new Promise((_, reject) => {
      isRestoring = true;
      signal.addEventListener("abort", () => reject(new Error("restic was stopped")));
    });
  const postponed = await deleteUnlessRestoring(() => isRestoring, new AbortController().signal, deletion);
  expect(postponed).toBe("a restore is reading the backups");
});

it("does not back up a share that is half restored from a snapshot", async () => {
  const services = {
    "snapshot-hold.1": { target: "share:a", snapshots: ["s"], inPlace: true, member: self },
  };
  const member = partialMember({ document: { view: () => ({ services }) } });
  const saved = { path: "/files", samples: [] };
  const source: BackupSource = { source: "", definition: { kind: "cluster" }, save: async () => saved };
  const save = (name: string) =>
    unlessHalfRestored(member, { kind: "share", name }, source).save({} as Saving);
  await expect(save("a")).rejects.toThrow("is unfinished");
  expect(await save("b")).toBe(saved);
});
