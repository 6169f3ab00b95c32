import { mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { removeRemoteConfs, writeRemoteConf } from "#ceph/config/remote-conf.ts";

const keys = [{ entity: "client.sitea", key: makeCephKey((size) => new Uint8Array(size), 0) }];
const site = { fsid: "7e7e7e7e-0000-4000-8000-000000000000", monHost: "[v2:192.0.2.1:3300]", keys };
let conf: string;

beforeEach(async () => {
  conf = await mkdtemp(join(tmpdir(), "remote-conf-"));
});
afterEach(() => rm(conf, { recursive: true }));

it("writes a site's files, completes them after a crash, and removes those of sites that are gone", async () => {
  for (const name of ["siteb", "sitec"]) await writeRemoteConf({ conf }, name, site);
  await rm(join(conf, "siteb.keyring"));
  await writeRemoteConf({ conf }, "siteb", site);
  expect(await readFile(join(conf, "siteb.conf"), "utf8")).toContain("mon host = [v2:192.0.2.1:3300]\n");
  expect((await stat(join(conf, "siteb.keyring"))).mode & 0o777).toBe(0o600);
  await removeRemoteConfs({ conf }, ["siteb"]);
  expect(await readdir(conf)).toEqual(["siteb.conf", "siteb.keyring"]);
});

it.each(["siteb.conf", "siteb.keyring"])("leaves an administrator's %s alone", async (file) => {
  await writeFile(join(conf, file), "mine");
  expect(await writeRemoteConf({ conf }, "siteb", site)).toBe(false);
  await removeRemoteConfs({ conf });
  expect([await readdir(conf), await readFile(join(conf, file), "utf8")]).toEqual([[file], "mine"]);
});
