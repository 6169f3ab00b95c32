import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { type CephConfInput, renderCephConf } from "#ceph/config/ceph-conf.ts";
import { cephPaths, checkSocketPaths } from "#ceph/config/ceph-paths.ts";
import { writeAdminKeyring, writeCephConf } from "#ceph/config/write-conf.ts";
import { fsid, handle } from "#ids/ids.ts";

const input: CephConfInput = {
  clientDaemons: ["rgw", "rbd-mirror", "cephfs-mirror"].map((type) => `client.${type}.n2`),
  fsid: fsid("00000000-1111-2222-3333-444444444444"),
  handle: handle("n2"),
  address: "10.0.0.2",
  monitors: [
    { name: "n3", address: "10.0.0.3" },
    { name: "n1", address: "10.0.0.1" },
  ],
  publicNetwork: "10.0.0.0/24",
  paths: cephPaths("/s"),
};

describe("ceph.conf", () => {
  it("keeps the OSDs' log in the older format where memory pages can be large", () => {
    const osd = renderCephConf({ ...input, mayHaveLargePages: true }).split("[osd]")[1];
    expect(osd).toContain("bluefs wal envelope mode = false\n");
  });

  it("leaves the address for replication to a cluster network in the extra configuration", () => {
    const extra = "[global]\ncluster_network = 10.9.0.0/24";
    expect(renderCephConf({ ...input, extra })).not.toContain("cluster addr");
  });

  it("puts the daemons' files below the state directory, and none of a client", () => {
    const files = (socket: string): string => `run dir = /s/run
pid file = /s/run/$name.pid
admin socket = /s/run/$cluster-${socket}.asok
log file = /s/logs/$cluster-$name.log
crash dir = /s/data/crash`;
    expect(
      renderCephConf(input),
    ).toBe(`# Written by microcephd from the live monitor map; changes here are overwritten.
[global]
fsid = 00000000-1111-2222-3333-444444444444
mon host = [v2:10.0.0.1:3300,v1:10.0.0.1:6789],[v2:10.0.0.3:3300,v1:10.0.0.3:6789]
public_network = 10.0.0.0/24
cluster_network = 10.0.0.0/24
ms bind ipv4 = true
ms bind ipv6 = false
auth allow insecure global id reclaim = false
bluestore elastic shared blobs = false
keyring = /s/conf/$cluster.$name.keyring,/etc/ceph/$cluster.$name.keyring,/etc/ceph/$cluster.keyring,/etc/ceph/keyring,/etc/ceph/keyring.bin

[mon]
${files("$name")}
mon cluster log file = /s/logs/$cluster.$channel.log
mon data = /s/data/mon/$cluster-$id
keyring = /s/data/mon/$cluster-$id/keyring
mgr initial modules = iostat microceph nfs

[mgr]
${files("$name")}
mgr data = /s/data/mgr/$cluster-$id
keyring = $mgr_data/keyring
public addr = 10.0.0.2

[mds]
${files("$name")}
mds data = /s/data/mds/$cluster-$id
keyring = $mds_data/keyring
public addr = 10.0.0.2

[osd]
${files("$name")}
osd data = /s/data/osd/$cluster-$id
keyring = $osd_data/keyring
crush location = root=default host=n2
bdev aio poll ms = 25
public addr = 10.0.0.2
cluster addr = 10.0.0.2

[client.rgw.n2]
${files("$name.$pid")}

[client.rbd-mirror.n2]
${files("$name.$pid")}

[client.cephfs-mirror.n2]
${files("$name.$pid")}

[client]
`);
  });

  it("leaves the place of a file to an extra file that sets it for all", () => {
    const extra = "[osd]\ncrash dir = /c\n[global]\n# run dir = /r\n log_file=/l/$name";
    const text = renderCephConf({ ...input, extra });
    expect(text).not.toContain("$name.log");
    expect(text).toMatch(/run dir = \/s\/run.*crash dir = \/s\/data/s);
  });

  it("is the same whatever the order of the monitors", () => {
    expect(renderCephConf({ ...input, monitors: [...input.monitors].reverse() })).toBe(renderCephConf(input));
  });

  it.each<[string, Partial<CephConfInput>, string[], string[]]>([
    [
      "IPv6",
      { publicNetwork: "fd00::/64", address: "fd00::2", monitors: [{ name: "a", address: "fd00::1" }] },
      [
        "mon host = [v2:[fd00::1]:3300,v1:[fd00::1]:6789]",
        "ms bind ipv4 = false",
        "ms bind ipv6 = true",
        "public addr = fd00::2",
        "cluster addr = fd00::2",
      ],
      [],
    ],
    [
      "both families",
      { publicNetwork: "10.0.0.0/24, fd00::/64" },
      ["ms bind ipv4 = true", "ms bind ipv6 = true", "public_network = 10.0.0.0/24,fd00::/64"],
      [],
    ],
    [
      "a cluster network",
      { clusterNetwork: "10.1.0.0/24" },
      ["cluster_network = 10.1.0.0/24", "public_network = 10.0.0.0/24"],
      [],
    ],
    [
      "a cluster network in IPv6",
      { address: "fd00::2", publicNetwork: "fd00::/64", clusterNetwork: "fd01::/64" },
      [],
      ["cluster addr"],
    ],
    ["no address of its own", { address: null }, [], ["public addr"]],
    [
      "the exact vector of the map",
      { monitors: [{ name: "a", address: "10.0.0.1", vector: "[v2:10.0.0.1:3301]" }] },
      ["mon host = [v2:10.0.0.1:3301]\n"],
      ["6789"],
    ],
    [
      "an extra file, whose sections come last and so win",
      { extra: "[osd]\nosd heartbeat grace = 4\n" },
      ["[client]\n\n# From the extra configuration file:\n[osd]\nosd heartbeat grace = 4\n"],
      [],
    ],
  ])("knows %s", (_name, change, present, absent) => {
    const text = renderCephConf({ ...input, ...change });
    for (const part of present) expect(text).toContain(part);
    for (const part of absent) expect(text).not.toContain(part);
  });

  it.each<[string, Partial<CephConfInput>]>([
    ["no monitor", { monitors: [] }],
    ["a second line", { publicNetwork: "10.0.0.0/24\n[global]\nauth client required = none" }],
    ["a comment", { clusterNetwork: "10.0.0.0/24 # x" }],
  ])("refuses %s", (_name, change) => {
    expect(() => renderCephConf({ ...input, ...change })).toThrowError(
      expect.objectContaining({ code: "USAGE" }),
    );
  });

  it("is written only when it changed, keys for root alone", async () => {
    const state = await mkdtemp(join(tmpdir(), "conf-"));
    const paths = cephPaths(state);
    const key = "AQDr2QNrYgoyFxAA19nBg/x6koVQ/v/5Rs7JeA==";
    expect(await writeCephConf(paths, "a\n")).toBe(true);
    const before = await stat(paths.cephConf);
    expect(await writeCephConf(paths, "a\n")).toBe(false);
    expect((await stat(paths.cephConf)).ino).toBe(before.ino);
    expect(await writeCephConf(paths, "b\n")).toBe(true);
    expect(await writeAdminKeyring(paths, key)).toBe(true);
    expect(await writeAdminKeyring(paths, key)).toBe(false);
    expect((await stat(paths.adminKeyring)).mode & 0o777).toBe(0o600);
    await rm(state, { recursive: true });
  });
});

describe("socket paths", () => {
  it.each([
    // "/run/ceph-client.admin.4194304.asok" is 35 bytes long, so 72 are left for the state directory.
    [72, "n1", true],
    [73, "n1", false],
    [20, "a".repeat(63), true],
    // "/run/ceph-mon." and ".asok" are 14 and 5 bytes: with a handle of 63 there is room for 25.
    [25, "a".repeat(63), true],
    [26, "a".repeat(63), false],
  ])("a state directory of %i bytes with handle %s: fits %s", (length, name, fits) => {
    const check = (): void => checkSocketPaths(cephPaths(`/${"d".repeat(length - 1)}`), name);
    if (fits) expect(check).not.toThrow();
    else expect(check).toThrowError(expect.objectContaining({ code: "PATH_TOO_LONG" }));
  });

  it("counts bytes, not characters", () => {
    expect(() => checkSocketPaths(cephPaths(`/${"ü".repeat(40)}`), "n1")).toThrow("Linux allows at most 107");
  });
});
