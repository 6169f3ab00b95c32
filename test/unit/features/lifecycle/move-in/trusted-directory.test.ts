import { chmodSync, lchownSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { requireTrustedPath, requireTrustedTree } from "#features/lifecycle/move-in/trusted-directory.ts";

let root: string;
const at = (path: string): string => join(root, path);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "trusted-"));
  mkdirSync(at("x1/data/mon/ceph-n1"), { recursive: true, mode: 0o755 });
  symlinkSync("x1", at("current"));
});
afterEach(() => rmSync(root, { recursive: true }));

it("accepts the layout of a snap, and a directory that is missing", async () => {
  await requireTrustedTree(at("current/data"));
  expect(await requireTrustedPath(at("current/none/file"))).toBe(at("x1/none/file"));
});

it.each(["x1", "x1/data/mon/ceph-n1"])("refuses a tree in which everybody may write to %s", async (path) => {
  chmodSync(at(path), 0o777);
  await expect(requireTrustedTree(at("current/data"))).rejects.toThrow(`chmod go-w ${at(path)}`);
});

it("refuses a sticky directory as the tree itself", async () => {
  chmodSync(at("x1/data"), 0o1777);
  await expect(requireTrustedTree(at("current/data"))).rejects.toMatchObject({ code: "MOVE_REFUSED" });
});

it.runIf(process.geteuid?.() === 0).each(["current", "x1", "x1/data/mon/ceph-n1"])(
  "refuses a tree in which %s belongs to another user",
  async (path) => {
    lchownSync(at(path), 1234, 0);
    await expect(requireTrustedTree(at("current/data"))).rejects.toThrow(
      `${at(path)} belongs to the user with ID 1234`,
    );
  },
);
