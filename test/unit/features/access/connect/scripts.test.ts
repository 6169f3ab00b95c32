import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { clientKind } from "#features/access/connect/contract.ts";
import type { KeyedClient } from "#features/access/connect/setup/client.ts";
import { setupScript, undoScript } from "#features/access/connect/setup/scripts.ts";

const key = "AQAAAAAAAAAAABAAc2FtcGxlIGtleSBvbmx5IQ==";
const addresses = ["192.0.2.1", "2001:db8::2"];
const sample = (fields: Partial<KeyedClient>): KeyedClient => ({
  name: "a",
  kind: "linux",
  fsid: "1a2b3c4d-0000-4000-8000-000000000000",
  key,
  addresses,
  endpoints: addresses.map((address) => monitorAddresses(address)),
  encryption: "off",
  fs: "files",
  folder: "share",
  mount: "/mnt/files",
  pool: "images",
  image: "disk",
  storageIds: { pool: fields.pool === null ? null : 2, fs: fields.fs === null ? null : 1 },
  ...fields,
});

const variants = clientKind.options.flatMap((kind) => [
  sample({ kind }),
  sample({ kind, encryption: "strict" }),
  sample({ kind, fs: null, folder: null, mount: null }),
  ...(kind === "libvirt" ? [] : [sample({ kind, pool: null, image: null })]),
]);

describe.each(variants)("the scripts for $kind with the file system $fs and the pool $pool", (client) => {
  const scripts = [setupScript(client), undoScript(client)];

  it("are valid POSIX shell", () => {
    for (const lines of scripts) {
      const { status, stderr } = spawnSync("sh", ["-n"], {
        input: lines.slice(1, -1).join("\n"),
        encoding: "utf8",
      });
      expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    }
  });

  it("define each function that they call", () => {
    for (const lines of scripts) {
      const code = lines.join("\n").replaceAll(/"[^"\n]*"/g, '""');
      for (const name of ["as_root", "packages", "write", "ours", "have", "fail", "remove"]) {
        const isCalled = new RegExp(`(?<![\\w-]|pvesm )${name}(?: |$)`, "m").test(code);
        expect(code.includes(`${name}() {`), name).toBe(isCalled);
      }
    }
  });

  it("can be pasted into a terminal, and name no missing value", () => {
    for (const line of scripts.flat()) {
      expect(line).toMatch(/^[ -~]{1,1000}$/);
      expect(line).not.toMatch(/(?<!\/dev\/|\\":)\bnull\b|\bundefined\b|\/ceph\.conf/);
    }
  });

  it("contain the key only where it is needed", () => {
    expect(scripts.map((lines) => lines.join().includes(key))).toEqual([true, false]);
  });
});

describe("the monitor addresses in a script", () => {
  const text = (fields: Partial<KeyedClient>): string => setupScript(sample(fields)).join("\n");

  it("have the form that each program reads", () => {
    expect(text({})).toContain(
      "mon_host = [v2:192.0.2.1:3300,v1:192.0.2.1:6789],[v2:[2001:db8::2]:3300,v1:[2001:db8::2]:6789]\n",
    );
    expect(text({ kind: "incus" })).toContain("mon_host = 192.0.2.1:6789,[2001:db8::2]:6789\n");
    expect(text({ kind: "proxmox" })).toContain("--monhost '192.0.2.1:6789 [2001:db8::2]:6789'");
    expect(text({ kind: "libvirt" })).toContain("<host name='2001:db8::2' port='6789'/>");
  });

  it("make a Linux client prefer encryption, and leave libvirt alone, which uses no kernel client", () => {
    const linux = text({ encryption: "prefer" });
    expect(linux).toContain("device map images/disk --options ms_mode=prefer-secure");
    expect(linux).toContain(",ms_mode=prefer-secure,");
    expect(text({ kind: "libvirt", encryption: "prefer" })).toBe(text({ kind: "libvirt" }));
  });

  it("make every kernel encrypt in strict mode", () => {
    const strict = (kind: KeyedClient["kind"]): string => text({ kind, encryption: "strict" });
    expect(strict("linux").match(/ms_mode=[\w-]+/g)).toEqual(["ms_mode=secure", "ms_mode=secure"]);
    expect(strict("incus")).toContain("mon_host = 192.0.2.1:3300,");
    expect(strict("kubernetes")).toMatch(
      /"192.0.2.1:3300".*kernelMountOptions: \{ms_mode: secure\}' volume_mode=ms_mode=prefer-secure/,
    );
  });

  it("make Kubernetes prefer encryption", () => {
    expect(text({ kind: "kubernetes", encryption: "prefer" })).toMatch(
      /"192.0.2.1:3300".*kernelMountOptions: \{ms_mode: prefer-secure\}' volume_mode=ms_mode=prefer-secure/,
    );
  });

  it("make kernels use msgr2 if the monitors speak nothing else", () => {
    const endpoints = [monitorAddresses("192.0.2.1", true)];
    expect(text({ endpoints })).toContain("device map images/disk --options ms_mode=prefer-crc");
    expect(text({ endpoints, kind: "kubernetes" })).toMatch(
      /\["192.0.2.1:3300"\].*mapOptions.*kernelMountOptions/s,
    );
  });
});
