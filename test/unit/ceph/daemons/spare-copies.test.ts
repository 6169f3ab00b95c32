import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it } from "vitest";
import { SpareCopies } from "#ceph/daemons/spare-copies.ts";
import { damageFile, damages } from "#test/support/state-files.ts";

const text = "[mgr.n1]\n\tkey = first\n";
let root: string;
let path: string;
let copies: SpareCopies;

const start = (cluster = "a"): SpareCopies =>
  new SpareCopies({
    root,
    directory: join(root, "copies"),
    cluster: () => cluster,
    list: () => [path].filter((one) => fs.existsSync(one)),
    log: pino({ level: "silent" }),
  });
const read = (file = path): string => fs.readFileSync(file, "utf8");
const stored = (): string[] =>
  fs.readdirSync(join(root, "copies")).map((name) => read(join(root, "copies", name)));

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), "copies-"));
  path = join(root, "keyring");
  fs.writeFileSync(path, text, { mode: 0o640 });
  copies = start();
  await copies.update();
});
afterEach(() => fs.rmSync(root, { recursive: true }));

it.each(damages)("restores the newest content of a file that is %s, in place", async (damage) => {
  const newer = "[mgr.n1]\n\tkey = second\n";
  fs.writeFileSync(path, newer);
  await copies.update();
  const { ino, mode } = fs.statSync(path);
  damageFile(path, damage);
  await copies.update();
  expect([read(), stored()]).toEqual([newer, [newer]]);
  expect(fs.statSync(path)).toMatchObject({ ino, mode });
});

it.each(damages)("replaces a copy that is %s, and leaves the file unchanged", async (damage) => {
  damageFile(join(root, "copies/a+keyring"), damage);
  await start().update();
  expect([read(), stored()]).toEqual([text, [text]]);
});

it("sets damaged content aside if the copy lacks it", async () => {
  fs.writeFileSync(path, "\0\0\0key = newer\n");
  await start().restore();
  await copies.update();
  expect([read(), stored()]).toEqual([text, [text, "\0\0\0key = newer\n"]]);
});

it("restores nothing from a damaged copy", async () => {
  fs.writeFileSync(path, "[mgr.n1]\0");
  damageFile(join(root, "copies/a+keyring"), "zeroed");
  await start().update();
  expect(read()).toBe("[mgr.n1]\0");
});

it("restores nothing from the copies of another cluster, and deletes them", async () => {
  fs.writeFileSync(path, "");
  await start("b").restore();
  await start("b").update();
  expect([read(), stored()]).toEqual(["", []]);
});

it("does not bring back a deleted file, and deletes its copy", async () => {
  fs.rmSync(path);
  await copies.update();
  expect([fs.existsSync(path), stored()]).toEqual([false, []]);
});

it.each([fs.symlinkSync, fs.linkSync])("writes to no other file through a link (%#)", async (link) => {
  const other = join(root, "other");
  fs.writeFileSync(other, "");
  fs.rmSync(path);
  link(other, path);
  await copies.update();
  expect(read(other)).toBe("");
});
