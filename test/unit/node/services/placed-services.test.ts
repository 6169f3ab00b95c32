import { beforeEach, describe, expect, it } from "vitest";
import { checkIngress } from "#features/access/ingress/configure-ingress.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Daemon } from "#node/daemon.ts";
import { disablePlaced, targetsOf } from "#node/services/placed-services.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";

const { signal } = new AbortController();
const self = "12D3KooWKZEjw6MFfxFf6j3XZn5NqsVA2cdZncrXCo3m5Aikxe3V";
const vip = "192.0.2.10/24";
/** As it is in the document before: who has the address by our own doing is not asked whether it is free. */
const before = { vip: "192.0.2.10", prefix: 24, port: 80, targets: [], count: 2 };
const gateway = { cluster: "share", port: 2049, bind: null, minVersion: 1 };
let services: Record<string, Json>;
let addresses: string[];
let daemon: Daemon;

beforeEach(() => {
  services = { ingress: before };
  addresses = ["192.0.2.1"];
  const cluster = partialMember({
    self,
    addressesOf: () => addresses,
    publicNetwork: () => null,
    deps: { interfaces: () => [] },
    document: {
      view: () => ({ services, labels: {}, nodes: {} }),
      setService: (name: string, value: Json) => {
        services = { ...services, [name]: value };
      },
    },
    journal: {
      members: () => new Map([[self, { handle: "n1", name: "n1" }]]),
      entries: () => [],
      head: () => ({ revision: 7 }),
    },
    wake: () => undefined,
  });
  daemon = { cluster, settings: { name: "n1", meshPort: 7443 } } as unknown as Daemon;
});

type Asked = Partial<Parameters<typeof checkIngress>[1]>;
const want = async (asked: Asked = {}): Promise<void> => {
  const ingress = await checkIngress(daemon, { vip, targets: [], ...asked }, signal);
  services = { ...services, ingress: ingress as Json };
};
const shown = (pseudo: string, clients: string[]): void => {
  const one = { id: 7, pseudo, fs: "home", path: "/", readOnly: false, squash: "none", clients };
  services = { ...services, [exportKey(pseudo)]: one };
};

describe("the virtual IP", () => {
  it.each<Asked>([{ count: 2 }, { targets: ["n1"] }])(
    "keeps the owner's choice of holders: %j",
    async (choice) => {
      services = { ingress: { ...before, count: 3, isAutomatic: true } };
      await want(choice);
      await want({ port: 81 });
      expect(services.ingress).toMatchObject({ count: 2, isAutomatic: false });
    },
  );

  it("is that of S3 and of the dashboard until somebody says whose it is", async () => {
    await want();
    expect(services.ingress).toEqual({ ...before, tlsPort: 443, isAutomatic: true });
    await want({ services: ["nfs"] });
    expect(services.ingress).toMatchObject({ fronts: [], nfsPort: 2049 });
    await want({ services: ["dashboard", "rgw"] });
    expect(services.ingress).toMatchObject({ fronts: ["rgw", "dashboard"] });
    expect(services.ingress).not.toHaveProperty("nfsPort");
  });

  it("keeps what was said before, and a port of NFS only where it is for NFS", async () => {
    await want({ services: ["nfs", "rgw"], nfs_port: 3049, port: 8080, ssl_port: 8443, count: 3 });
    const said = { fronts: ["rgw"], nfsPort: 3049, port: 8080, tlsPort: 8443, count: 3 };
    expect(services.ingress).toMatchObject(said);
    await want();
    expect(services.ingress).toMatchObject(said);
    await want({ services: ["rgw"] });
    await want({ nfs_port: 4049 });
    expect(services.ingress).not.toHaveProperty("nfsPort");
  });

  it("has a port for each of its services, and none that a gateway beside it has", async () => {
    await expect(want({ services: ["nfs"], nfs_port: 80 })).rejects.toThrow(
      "cannot be used for both S3 and NFS",
    );
    await expect(want({ services: ["nfs"], nfs_port: 443 })).rejects.toThrow(
      "cannot be used for both S3 and NFS",
    );
    await expect(want({ port: 443 })).rejects.toThrow("for both HTTP and HTTPS");
    await expect(want({ port: 3300 })).rejects.toThrow("port 3300 is reserved for Ceph's monitors");
    services = {
      ...services,
      nfs: { cluster: "share", port: 2049, bind: null, minVersion: 1, targets: [], count: 2 },
    };
    await expect(want({ services: ["nfs"] })).rejects.toThrow("cannot both listen on port 2049");
    services = { ...services, rgw: { port: 7480, targets: [], count: 2 } };
    await want({ services: ["nfs"], nfs_port: 3049, port: 7480 });
    expect(services.ingress).toMatchObject({ nfsPort: 3049, port: 7480 });
  });

  it("is not for NFS while an export is for some clients only", async () => {
    shown("/all", []);
    shown("/few", ["192.0.2.7"]);
    await want({ services: ["rgw"] });
    await expect(want({ services: ["nfs"] })).rejects.toMatchObject({
      code: "NFS_CLIENTS_HIDDEN",
      message: expect.stringMatching(/^access to \/few is restricted to certain clients/),
    });
    expect(services.ingress).not.toHaveProperty("nfsPort");
  });

  it("does not forward NFS to a gateway that follows it, whose exports may have client lists", async () => {
    shown("/few", ["192.0.2.7"]);
    services = { ...services, nfs: { ...gateway, targets: [], count: 1, followsVip: true } };
    await want({ services: ["nfs"] });
    expect(services.ingress).not.toHaveProperty("nfsPort");
  });

  it("is nobody's own, in a network of some member, and free", async () => {
    addresses = ["192.0.2.10"];
    await expect(want()).rejects.toMatchObject({ code: "ADDRESS_IN_USE" });
    addresses = ["198.51.100.1"];
    await expect(want()).rejects.toThrow("no member has an address in the network of 192.0.2.10/24");
    addresses = ["127.0.0.1"];
    await expect(want({ vip: "127.0.0.9/8" })).rejects.toThrow(
      "the address 127.0.0.9 is already in use on the network",
    );
    expect(services.ingress).toEqual(before);
  });
});

describe("where a service is wanted by name", () => {
  const peers = ["a", "b", "c"] as PeerId[];
  const cluster = partialMember({
    self: "a",
    document: { view: () => ({ labels: {}, nodes: {} }) },
    presence: { stateOf: () => "alive" },
    journal: { members: () => new Map(peers.map((peer) => [peer, { handle: peer, name: peer }])) },
  });
  const [one, all] = [
    { targets: peers.slice(1, 2), count: 0 },
    { targets: peers, count: 0 },
  ];

  it.each([
    ["here, when nothing is said", { targets: [] }, { targets: [], count: 0 }, ["a"]],
    ["where it was, and there", { targets: ["c"] }, one, ["b", "c"]],
    ["nowhere any more, when only a count is given", { targets: [], count: 2 }, one, []],
    ["where it was and there, when the count has room", { targets: ["c"], count: 3 }, one, ["b", "c"]],
    ["nowhere any more, when there are to be fewer in all", { targets: [], count: 2 }, all, []],
    ["only there, when there are to be fewer in all", { targets: ["c"], count: 2 }, all, ["c"]],
  ])("%s", (_what, asked, before, targets) => {
    expect(targetsOf(cluster, asked, before)).toEqual(targets);
  });

  it("refuses more names than the number in all", () => {
    expect(() => targetsOf(cluster, { targets: ["a", "b"], count: 1 }, one)).toThrow(
      "2 members are specified",
    );
  });
});

describe("disabling a named gateway of a service that has a count", () => {
  const request = { all: false, targets: ["n1"] };

  it("is refused if the count would keep the gateway there", () => {
    const nfs = { ...gateway, targets: [self], count: 2 };
    services = { nfs };
    expect(() => disablePlaced(daemon, nfsKind, request)).toThrow(
      expect.objectContaining({
        message: expect.stringContaining("would keep running on n1"),
        hint: expect.stringContaining("microceph disable nfs --all"),
      }),
    );
    expect(services.nfs).toEqual(nfs);
  });

  it("lowers the count if all gateways are named, and waits for the removal", () => {
    services = { nfs: { ...gateway, targets: [self], count: 1 } };
    expect(disablePlaced(daemon, nfsKind, request)).toMatchObject({ off: [self] });
    expect(services.nfs).toBeNull();
  });
});

it("disables a service that is not enabled, and waits for the member's former daemon", () => {
  expect(disablePlaced(daemon, nfsKind, { all: false, targets: [] })).toMatchObject({ off: [self] });
  expect(services.nfs).toBeUndefined();
});
