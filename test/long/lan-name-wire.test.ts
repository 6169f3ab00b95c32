// The announcements of the cluster's name between network namespaces, against real Avahi daemons and without Ceph.
import { resolve } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { SharedName, SharedService } from "#discovery/core/shared-name.ts";
import {
  type Avahi,
  DiscoveryNetwork,
  discoveryObstacle,
  type LineProcess,
} from "#test/lab/fixtures/discovery-network.ts";
import { browsedServices, lanClient } from "#test/lab/support/lan-client.ts";

const runnerFile = resolve(import.meta.dirname, "../lab/fixtures/name-runner.ts");
const ip = { a: "10.98.0.1", b: "10.98.0.2", c: "10.98.0.3", client: "10.98.0.9", outsider: "10.98.1.9" };
const smb = (address: string): SharedService => ({ type: "_smb._tcp", address, port: 445 });

describe.skipIf(discoveryObstacle() !== undefined)("the cluster's name on the wire", () => {
  const network = new DiscoveryNetwork();
  const running: LineProcess[] = [];
  let client: Avahi;
  let neighbour: Avahi;

  const publish = (member: LineProcess, name: SharedName): boolean =>
    member.child.stdin.write(`${JSON.stringify(name)}\n`);
  function announce(node: "a" | "b" | "c", name: SharedName): LineProcess {
    const member = network.start(network.name(node), [process.execPath, runnerFile, ip[node]]);
    running.push(member);
    publish(member, name);
    return member;
  }
  const nameAt = (label: string, address: string, services = [smb(address)]): SharedName => ({
    owner: "ours",
    label,
    address,
    services,
  });
  const claimed = (member: LineProcess): Promise<string> =>
    member.until("a name", (line) => /"claimed":"(.+?)"/.exec(line)?.[1], 0, 60_000);
  const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 30_000, interval: 1000 });
  const resolved = async (host: string): Promise<string | undefined> =>
    (await client.client("avahi-resolve", "-4", "-n", host)).trim().split("\t")[1];
  const browsed = async (type: string): Promise<string[]> =>
    // avahi-browse may never end if a service disappears while it is being resolved.
    browsedServices(await client.client("sh", "-c", `timeout 8 avahi-browse -rtp ${type}; true`));
  const ask = async (node: "client" | "outsider", verb: string, ...args: string[]): Promise<unknown> =>
    JSON.parse(await network.exec(node, ...lanClient, verb, ip[node], ...args));

  beforeAll(async () => {
    await network.bridges("public", "other");
    const plug = (bridge: string, address: string) => ({ bridge, addresses: [`${address}/24`] });
    await network.node("a", { eth0: plug("public", ip.a), eth1: plug("other", "10.98.1.1") });
    await network.node("b", { eth0: plug("public", ip.b) });
    await network.node("client", { eth0: plug("public", ip.client) });
    await network.node("outsider", { eth0: plug("other", ip.outsider) });
    [client, neighbour] = await Promise.all([network.avahi("client", "laptop"), network.avahi("a", "alpha")]);
  });
  afterEach(async () => {
    for (const member of running) member.child.stdin.end();
    await Promise.all(running.splice(0).map(({ exited }) => exited));
  });
  afterAll(() => network.down());

  it("answers Avahi, simple resolvers and Windows, but only in the public network", async () => {
    const disk = { ...smb(ip.a), type: "_adisk._tcp", port: 9, txt: ["dk0=adVN=Backups,adVF=0x82"] };
    await claimed(announce("a", nameAt("nas", ip.a, [smb(ip.a), disk])));
    expect(await resolved("nas.local")).toBe(ip.a);
    expect(await neighbour.client("avahi-resolve", "-4", "-n", "nas.local")).toContain(ip.a);
    expect(await browsed("_smb._tcp")).toEqual([`nas nas.local ${ip.a}:445`]);
    expect(await browsed("_adisk._tcp")).toEqual([`nas nas.local ${ip.a}:9 "dk0=adVN=Backups,adVF=0x82"`]);
    expect(await ask("client", "resolve", "NAS.local", "A")).toEqual([
      { from: ip.a, type: "A", ttl: 10, address: ip.a },
    ]);
    expect(await ask("client", "resolve", "nas.local", "AAAA")).toMatchObject([{ type: "NSEC" }]);
    await soon(() => ask("client", "windows")).toMatchObject([
      { from: ip.a, name: "NAS/Workgroup:WORKGROUP" },
    ]);
    expect(await ask("outsider", "resolve", "nas.local", "A")).toEqual([]);
    expect(await ask("outsider", "windows")).toEqual([]);
  });

  it("adds and withdraws many services, and says goodbye when it stops", async () => {
    const member = announce("a", nameAt("many", ip.a));
    await claimed(member);
    const exports = Array.from({ length: 32 }, (_, index) => `/Fotos für v1.${index}`).map(
      (path): SharedService => ({
        type: "_nfs._tcp",
        suffix: path,
        address: ip.b,
        port: 2049,
        txt: [`path=${path}`],
      }),
    );
    publish(member, nameAt("many", ip.a, exports));
    await soon(() => browsed("_nfs._tcp")).toHaveLength(32);
    await soon(() => client.client("avahi-browse", "-tp", "_smb._tcp")).toBe("");
    expect(await ask("client", "windows")).toEqual([]);
    member.child.stdin.end();
    await soon(() => client.client("avahi-browse", "-tp", "_nfs._tcp")).toBe("");
  });

  it("replaces the address and the port in the clients' caches", async () => {
    const member = announce("a", nameAt("moving", ip.a));
    await soon(() => browsed("_smb._tcp")).toEqual([`moving moving.local ${ip.a}:445`]);
    publish(member, nameAt("moving", "10.98.0.100", [{ ...smb("10.98.0.100"), port: 4445 }]));
    await soon(() => browsed("_smb._tcp")).toEqual(["moving moving.local 10.98.0.100:4445"]);
  });

  it.each(["laptop", "alpha"])("leaves the name %s to the Avahi that has it", async (host) => {
    expect(await claimed(announce("a", nameAt(host, "10.98.0.100")))).toBe(`${host}-2`);
    expect(await resolved(`${host}-2.local`)).toBe("10.98.0.100");
    expect([...client.daemon.lines, ...neighbour.daemon.lines].join("\n")).not.toMatch(/conflict/i);
  });

  it("answers resolvers and Windows again after its bridge has been recreated unchanged", async () => {
    await network.node("c", { eth0: { bridge: "public", addresses: [] } });
    await network.hostBridge("c", `${ip.c}/24`);
    const member = announce("c", nameAt("bridged", ip.c));
    const answers = async (): Promise<void> => {
      await soon(() => ask("client", "resolve", "bridged.local", "A")).toMatchObject([{ from: ip.c }]);
      await soon(() => ask("client", "windows")).toMatchObject([{ from: ip.c }]);
    };
    await answers();
    await network.recreateHostBridge("c", `${ip.c}/24`, member);
    await answers();
  });

  it("gives two clusters that start together different names", async () => {
    const members = [
      announce("a", nameAt("twin", ip.a)),
      announce("b", { ...nameAt("twin", ip.b), owner: "theirs" }),
    ];
    expect((await Promise.all(members.map(claimed))).sort()).toEqual(["twin", "twin-2"]);
  });

  it("waits while another member answers, and flushes the clients' caches when that member dies", async () => {
    const first = announce("a", nameAt("store", ip.a));
    await claimed(first);
    const second = announce("b", nameAt("store", ip.b));
    await second.until("its start", (line) => line.includes("claimed") || undefined, 0, 60_000);
    // These queries take longer than the second member needs to probe.
    for (let round = 0; round < 5; round++) {
      await soon(() => ask("client", "resolve", "store.local", "A")).toMatchObject([{ from: ip.a }]);
    }
    expect(await resolved("store.local")).toBe(ip.a);
    const [{ id }] = (await ask("client", "windows")) as [{ id: string }];
    await first.kill();
    expect(await claimed(second)).toBe("store");
    await soon(() => browsed("_smb._tcp")).toEqual([`store store.local ${ip.b}:445`]);
    await soon(() => ask("client", "windows")).toMatchObject([{ from: ip.b, id }]);
  });
});
