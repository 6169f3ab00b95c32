// The real program cannot be made to crash on request, so a script takes its place.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { runRadosgwAdmin } from "#features/access/s3/radosgw-admin.ts";

const path = process.env.PATH;
let directory = "";

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "microceph-rgw-admin-"));
  process.env.PATH = `${directory}:${path}`;
});
afterEach(() => {
  process.env.PATH = path;
  rmSync(directory, { recursive: true });
});

function crashAtFirst(times: number): void {
  const script = `#!/bin/sh
ulimit -c 0
echo >>"$0.calls"
[ "$(wc -l <"$0.calls")" -gt ${times} ] || kill -ABRT $$
echo '["alice"]'`;
  writeFileSync(join(directory, "radosgw-admin"), script, { mode: 0o755 });
}
const calls = (): number => readFileSync(join(directory, "radosgw-admin.calls"), "utf8").length;
const run = (...args: string[]): Promise<unknown> => runRadosgwAdmin(args, { deadlineMs: 30_000 });

it("repeats a reading command that has crashed", async () => {
  crashAtFirst(1);
  expect(await run("user", "list")).toEqual(["alice"]);
});

it("gives up after the second crash", async () => {
  crashAtFirst(2);
  await expect(run("user", "list")).rejects.toThrow("`radosgw-admin user list` crashed");
  expect(calls()).toBe(2);
});

it("does not repeat a change, which could create a second key", async () => {
  crashAtFirst(1);
  await expect(run("key", "create")).rejects.toThrow("may or may not have made the change");
  expect(calls()).toBe(1);
});
