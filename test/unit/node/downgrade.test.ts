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
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Daemon } from "#node/daemon.ts";
import { type DaemonSettings, parseSettings } from "#node/settings.ts";
import { isStoredMember } from "#node/startup/stored-membership.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { newestFormat } from "#version/formats.ts";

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

  const settings = parseSettings(["--state-dir", at("state")], {}) as DaemonSettings;
  const host = {
    log: pino({ level: "silent" }),
    onReset: async () => daemon,
    restartIfIdle: () => undefined,
  };
  const daemon: Daemon = new Daemon(settings, host);
  const error = await daemon.start().catch((thrown: unknown) => thrown);
  await daemon.stop();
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
