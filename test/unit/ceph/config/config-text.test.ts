import { describe, expect, it } from "vitest";
import { renderCephConf } from "#ceph/config/ceph-conf.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { configText } from "#ceph/config/config-text.ts";
import { addressVector, monitorAddressVector } from "#ceph/config/monitor-address.ts";
import { rebuildBody, renumberBody } from "#control/decisions.ts";
import { haproxyConfig, keepalivedConfig } from "#features/access/ingress/daemon-config.ts";
import { ganeshaConfig, type NfsExport } from "#features/access/nfs/ganesha-config.ts";
import { isEndpoint } from "#ids/address.ts";
import { fsid, handle } from "#ids/ids.ts";

const n1 = handle("n1");
const conf = {
  ...{ fsid: fsid("00000000-1111-2222-3333-444444444444"), handle: n1, address: "10.0.0.1" },
  ...{ publicNetwork: "10.0.0.0/24", paths: cephPaths("/s") },
  monitors: [{ name: "n1", address: "10.0.0.1" }],
};
const told = { vip: "10.0.0.100", prefix: 24, port: 80, nfsPort: 2049 };
const paths = {
  socket: "/s/haproxy.sock",
  check: "/s/check",
  precedence: "/s/precedence",
  certificate: null,
};
const gateway = { rank: 0, conf: "/s/c", recovery: "rados_ng", major: 6 } as const;
const share = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
const home: NfsExport = {
  ...{ id: 7, pseudo: "/home", fs: "home", path: "/", readOnly: false, squash: "none", clients: [] },
};
const ingress = (vip: string, address: string, rank?: number): string =>
  haproxyConfig(
    { ...told, vip },
    { backends: [{ handle: n1, address, port: 8080, tlsPort: null, rank }], s3: true, ranks: [0] },
    paths,
    true,
  );

/** Every place in our configuration files where an address stands. */
const writers: Record<string, (address: string) => string> = {
  "a gateway in haproxy.cfg": (address) => ingress(told.vip, address),
  "an NFS gateway in haproxy.cfg": (address) => ingress(told.vip, address, 0),
  "the virtual IP in haproxy.cfg": (address) => ingress(address, "10.0.0.1"),
  "the virtual IP in keepalived.conf": (vip) => keepalivedConfig({ ...told, vip }, n1, "eth0", paths),
  "the own address in ceph.conf": (address) => renderCephConf({ ...conf, address }),
  "a monitor in ceph.conf": (address) => renderCephConf({ ...conf, monitors: [{ name: "n2", address }] }),
  "a monitor in a monitor map": (address) => addressVector([{ type: "v2", address: `${address}:3300` }]),
  "the public network in ceph.conf": (address) =>
    renderCephConf({ ...conf, publicNetwork: `10.0.0.0/24, ${address}/24` }),
  "the cluster network in ceph.conf": (address) =>
    renderCephConf({ ...conf, clusterNetwork: `${address}/24` }),
  "the address of an NFS gateway": (bind) => ganeshaConfig({ ...share, bind }, [home], gateway),
  "a client of an NFS export": (address) => ganeshaConfig(share, [{ ...home, clients: [address] }], gateway),
};

const hostile = [
  // With something after a "%" it once counted as an address in the public network.
  "10.0.0.5%x\n  server evil 10.6.6.6:80",
  "10.0.0.5 inter 1",
  "10.0.0.5,10.6.6.6",
  "10.0.0.5; }",
  "10.0.0.5 # ",
  "n2.example",
  "",
];

describe.each(Object.entries(writers))("%s", (_, write) => {
  it("is an address", () => {
    expect(write("10.0.0.5")).toContain("10.0.0.5");
    for (const text of hostile) expect(() => write(text), JSON.stringify(text)).toThrow(/not an IP/);
  });
});

describe("a configuration file", () => {
  it("has as many lines as were written", () => {
    expect(configText(["a", "\tb"])).toBe("a\n\tb\n");
    for (const text of ["a\nb", "a\rb", "a\0", "a\u2028b"])
      expect(() => configText([text])).toThrow("this line is not valid");
  });

  it("names an interface of the host", () => {
    const write = (name: string): string => keepalivedConfig(told, n1, name, paths);
    expect(write("br-lan.7@eth0")).toContain("  interface br-lan.7@eth0\n");
    expect(() => write("eth0\n  notify /bin/sh")).toThrow();
  });
});

describe("an address with its port", () => {
  it.each([
    ["10.0.0.1:3300", true],
    ["[fd00::1]:6789", true],
    ["0.0.0.0:0", true],
    ["10.0.0.1", false],
    ["fd00::1:6789", false],
    ["[10.0.0.1]:1", false],
    ["10.0.0.1:70000", false],
    ["10.0.0.1:1,v1:10.6.6.6:1", false],
    ["10.0.0.1:1\n", false],
  ])("%j: %s", (text, expected) => {
    expect(isEndpoint(text)).toBe(expected);
  });

  it("is asked for where decisions name monitors, as those before had it", () => {
    const named = (address: string) => ({
      ...{ publicNetwork: "10.0.0.0/24", clusterNetwork: null },
      monitors: [{ name: "n1", peer: null, addresses: [{ type: "v2", address }] }],
    });
    const [, before = ""] = /v2:([^,]+)/.exec(monitorAddressVector("fd00::1")) ?? [];
    expect(renumberBody.safeParse(named(before)).success).toBe(true);
    expect(renumberBody.safeParse(named("10.0.0.1:1\n")).success).toBe(false);
    expect(rebuildBody.shape.monitors).toBe(renumberBody.shape.monitors);
  });
});
