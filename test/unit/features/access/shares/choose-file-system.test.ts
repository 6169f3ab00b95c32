import { expect, it } from "vitest";
import type { ClientRecord } from "#features/access/connect/records.ts";
import { chooseFileSystem, type FileSystemFacts } from "#features/access/shares/choose-file-system.ts";

const choose = (existing: string[], facts: Partial<FileSystemFacts> = {}): string =>
  chooseFileSystem({ existing, withShares: [], clients: [], hasSpareMds: true, ...facts });
const storage = { fs: "home", folder: null, mount: "/mnt/home", pool: null, image: null };
const laptop: ClientRecord = { ...storage, name: "laptop", kind: "linux", addresses: [] };

it("chooses a file system only if the choice is obvious", () => {
  expect(choose([])).toBe("shares");
  expect(choose(["home"])).toBe("home");
  expect(choose(["home", "media"], { withShares: ["media"] })).toBe("media");
  expect(() => choose(["home", "media"])).toThrow("choose one with --fs");
});

it("keeps the first share away from every key that is not confined", () => {
  expect(choose(["home"], { clients: [laptop] })).toBe("shares");
  expect(choose(["home"], { clients: [{ ...laptop, folder: "tv" }] })).toBe("shares");
  expect(choose(["home"], { clients: [{ ...laptop, folder: "tv", confined: true }] })).toBe("home");
  expect(choose(["shares"], { clients: [{ ...laptop, fs: "shares" }] })).toBe("shares-2");
  expect(() => choose(["home"], { clients: [laptop], hasSpareMds: false })).toThrow(
    expect.objectContaining({ code: "SHARE_EXPOSED", data: { clients: ["laptop"], fs: "home" } }),
  );
});

it("keeps further shares with the existing ones", () => {
  expect(choose(["home"], { clients: [laptop], withShares: ["home"] })).toBe("home");
});
