import { createHash } from "node:crypto";
import {
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { Daemon } from "#node/daemon.ts";
import { type DaemonSettings, parseSettings } from "#node/settings.ts";
import { isStoredMember } from "#node/startup/stored-membership.ts";
import { checkTrialFormat } from "#node/startup/trial-format.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { newestFormat } from "#version/formats.ts";
import { cluster, peer } from "../mesh/membership/fixtures.ts";

const build = "9.0.0+ceph20.2.4.20270101";
let root: string;
const at = (path: string): string => join(root, path);
function put(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text);
}

/** The contents, mode and modification time of every file and directory. */
function hashes(): string[] {
  return readdirSync(root, { recursive: true, encoding: "utf8" }).map((name) => {
    const stats = lstatSync(at(name));
    const content = stats.isFile()
      ? readFileSync(at(name))
      : stats.isDirectory()
        ? ""
        : readlinkSync(at(name));
    return `${name} ${stats.mode} ${stats.mtimeMs} ${createHash("sha256").update(content).digest("hex")}`;
  });
}

async function startError(): Promise<MicrocephError> {
  const settings = parseSettings(["--state-dir", at("state")], {}) as DaemonSettings;
  const host = {
    log: pino({ level: "silent" }),
    onReset: async () => daemon,
    restartIfIdle: () => undefined,
  };
  const daemon: Daemon = new Daemon(settings, host);
  const error = await daemon.start().catch((thrown: unknown) => thrown);
  await daemon.stop();
  return error as MicrocephError;
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "downgrade-"));
  for (const name of ["20-aaaaaaa", "20-bbbbbbb"]) {
    put(
      `opt/${name}/manifest.json`,
      JSON.stringify({ prefix: at(`opt/${name}`), ceph: "20.2.4", etcd: "3.5.30" }),
    );
  }
  put("state/conf/ceph.conf", "");
  symlinkSync(at("opt/20-bbbbbbb"), at("state/runtime"));
  vi.stubEnv("MICROCEPH_PACKAGED_RUNTIME", at("opt/20-aaaaaaa"));
  vi.stubEnv("MICROCEPH_ACTIVE_RUNTIME", undefined);
  vi.stubEnv("PATH", process.env.PATH);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

it.each(["stopped", "killed"])("changes nothing in the state of a newer daemon that was %s", async (end) => {
  mkdirSync(at("newer"));
  const store = LocalStore.open(at("newer/state.db"));
  store.put("last-build", build);
  store.requireFormat(newestFormat + 1);
  if (end === "stopped") store.close();
  // While the store is open, the new format is only in the write-ahead log.
  cpSync(at("newer"), at("state"), { recursive: true });
  store.close();
  const before = hashes();

  const error = await startError();
  expect(hashes()).toEqual(before);
  expect(error).toMatchObject({
    code: "STATE_TOO_NEW",
    message: expect.stringContaining(`by build ${build}`),
    hint: expect.stringContaining(`apt-get install ./microceph-mesh_${build}_`),
  });
  // The daemon asks this first if its settings name an option that only the newer version knows.
  expect(() => isStoredMember(at("state"))).toThrow(expect.objectContaining({ code: "STATE_TOO_NEW" }));
  expect(hashes()).toEqual(before);
});

describe("a package on trial", () => {
  const certificate = { cluster: cluster("1"), peer: peer("a") };
  const member = { state: "member", certificate, clusterName: "c", contacts: [] };
  function storeState(format: number, lifecycle: Json, isOnTrial = true): void {
    const store = LocalStore.open(at("state/state.db"));
    store.put("lifecycle", { v: 1, lifecycle });
    store.requireFormat(format);
    store.close();
    if (isOnTrial) put("state/host-task/trial", "");
  }

  it.each([3, 4, 5])("refuses a member in format %i, and changes nothing", async (format) => {
    storeState(format, member);
    const before = hashes();
    const { code, message, remedy } = await startError();
    expect(hashes()).toEqual(before);
    expect(code).toBe("FORMAT_TOO_OLD");
    expect(message).toContain(`uses format ${format}`);
    // The host-task of every release cuts the log's lines off after 200 characters.
    for (const line of [`Error: ${message} [${code}]`, `Hint: ${remedy}`])
      expect(line.length, line).toBeLessThanOrEqual(200);
  });

  it.each<[string, number, Json, boolean]>([
    ["a member in format 6", 6, member, true],
    ["a fresh node", 3, { state: "fresh" }, true],
    ["a member in format 5, if it was installed by hand", 5, member, false],
  ])("accepts %s", (_, format, lifecycle, isOnTrial) => {
    storeState(format, lifecycle, isOnTrial);
    expect(() => checkTrialFormat(at("state"))).not.toThrow();
  });
});
