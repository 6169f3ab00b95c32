import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it } from "vitest";
import { CephClient } from "#ceph/command/ceph-client.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";

let state: string;

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), "set-secret-"));
  mkdirSync(cephPaths(state).run, { recursive: true });
});
afterEach(() => rmSync(state, { recursive: true, force: true }));

it("hands a secret over standard input, to a process that dies with this one", async () => {
  const calls: { command: string[]; input: string | undefined }[] = [];
  const client = new CephClient(
    { paths: cephPaths(state) },
    {
      log: pino({ level: "silent" }),
      run: async (program, args, options) => {
        calls.push({ command: [program, ...args], input: options.input });
        expect(options.secrets).toEqual(["the secret"]);
        return { exitCode: 0, stdout: "", stderr: "" };
      },
    },
  );
  await client.setSecret("dm-crypt/osd/x/luks", "the secret");
  expect(calls).toEqual([
    {
      command: expect.arrayContaining(["setpriv", "--pdeathsig", "-i", "-", "config-key", "set"]),
      input: "the secret",
    },
  ]);
  expect(calls.flatMap(({ command }) => command)).not.toContain("the secret");
  await client.stop();
});

it.each(["12345678901234567890123456789012", "1234567890123456789012345678e901", "true"])(
  "reads the secret %s as text, although it is valid JSON",
  async (secret) => {
    const client = new CephClient(
      { paths: cephPaths(state) },
      { log: pino({ level: "silent" }), run: async () => ({ exitCode: 0, stdout: secret, stderr: "" }) },
    );
    expect(await client.secret("microceph/users/alice/nt-hash")).toBe(secret);
    await client.stop();
  },
);

it("reads many secrets with one program, and repeats no part of a damaged reply", async () => {
  const replies = ['{"a/1":"123","a/2":"true"}', '{"a/1":"the secret'];
  const client = new CephClient(
    { paths: cephPaths(state) },
    {
      log: pino({ level: "silent" }),
      run: async () => ({ exitCode: 0, stdout: replies.shift() ?? "", stderr: "" }),
    },
  );
  expect(Object.fromEntries(await client.secrets("a/"))).toEqual({ "a/1": "123", "a/2": "true" });
  const error = inspect(await client.secrets("a/").catch((thrown: unknown) => thrown), { depth: null });
  expect(error).toContain("unexpected format");
  expect(error).not.toContain("the secret");
  await client.stop();
});
