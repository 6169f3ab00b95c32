import { expect, it } from "vitest";
import { fileOwnerId } from "#features/storage/share-volumes/stored-shares.ts";
import { ensureSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import type { Json } from "#ids/json.ts";
import { sampleShare } from "./samples.ts";

it.each([
  { writer: "nfs", uid: 999, mode: 0o700, isRestored: false, isKept: true },
  { writer: "nfs", uid: fileOwnerId, mode: 0o770, isRestored: false, isKept: true },
  { writer: "nfs", uid: fileOwnerId, mode: 0o755, isRestored: true, isKept: true },
  { writer: "nfs", uid: fileOwnerId, mode: 0o755, isRestored: false, isKept: false },
  { writer: "smb", uid: 999, mode: 0o700, isRestored: false, isKept: false },
] as const)("decides on an existing top directory: %j", async ({ writer, uid, mode, isRestored, isKept }) => {
  const commands: string[] = [];
  const run = async (words: readonly string[]): Promise<Json> => {
    commands.push(words.slice(0, 3).join(" "));
    return { path: "/files", bytes_used: 1, uid, mode: 0o40000 | mode };
  };
  await ensureSubvolume({ run }, { ...sampleShare(), writer }, new AbortController().signal, isRestored);
  expect(commands.includes("fs subvolume create")).toBe(!isKept);
});
