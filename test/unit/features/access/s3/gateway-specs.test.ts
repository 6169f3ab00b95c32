import { beforeEach, describe, expect, it } from "vitest";
import { daemonBody } from "#control/decisions.ts";
import { assignSettings } from "#control/services/own-settings.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { configureNfsGateways } from "#features/access/nfs/nfs.ts";
import {
  type EnableRequest,
  specAfterEnabling,
  specWithCertificate,
  specWithMembers,
} from "#features/access/s3/gateway-specs.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { configOn, type GatewaySpec, prefersTls } from "#features/access/s3/spec.ts";
import { placementJob } from "#features/lifecycle/roles/apply-policy.ts";
import { storedPolicy } from "#features/lifecycle/roles/contract.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Daemon } from "#node/daemon.ts";
import type { JobTools } from "#node/jobs.ts";
import { disablePlaced } from "#node/services/placed-services.ts";
import { serviceEntry } from "#node/services/service-entries.ts";
import type { MergeRule } from "#state/document/merge-rule.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const peer = (letter: string) => peerId(`12D3KooW${letter.repeat(44)}`);
const [n1, n2, n3] = [peer("a"), peer("b"), peer("c")];
const peers = [n1, n2, n3];
let services: Record<string, unknown>;
let entries: Entry[];
let format: number;

const cluster = partialMember({
  self: n1,
  addressesOf: (id) => [`192.0.2.${peers.indexOf(id) + 1}`],
  document: {
    view: () => ({ services: services as Record<string, Json>, labels: {}, nodes: {} }),
    setService: (name: string, value: Json) => void Object.assign(services, { [name]: value }),
  },
  journal: {
    members: () => new Map(peers.map((id, n) => [id, { handle: `n${n + 1}`, name: `n${n + 1}` }])),
    entries: () => entries,
    head: () => ({ revision: 1 }),
  },
  presence: { stateOf: () => "alive" },
  deps: { store: { requiredFormat: () => format }, cephNode: { kinds: registeredKinds } },
  wake: () => undefined,
});
const daemon = { cluster, settings: { name: "n1", meshPort: 7443 } } as unknown as Daemon;

beforeEach(() => {
  [services, entries, format] = [{}, [], 7];
});

/** A certificate is named by one hexadecimal digit. */
const given = (digit: string) => ({ digest: digit.repeat(64), renewed: [] });
const stored = (): GatewaySpec => s3Kind.spec.parse(services.rgw);
const enable = (request: Partial<EnableRequest>, certificate?: string): void => {
  const certificates = { given: certificate === undefined ? undefined : given(certificate) };
  services.rgw = specAfterEnabling(daemon, { targets: [], ...request }, certificates);
};
/** Each member's listeners, as `HTTP HTTPS CERTIFICATE ADDRESS`. */
const listeners = (members = stored().targets): string[] =>
  members.map((id) => s3Kind.fingerprint(configOn(stored(), id)).replace(/(\w)\1{63}/, "$1"));
const deploy = (handle: string, fields: object = {}): void => {
  const number = { generation: 1, revision: entries.length + 1 };
  const body = { type: "rgw", handle, port: 80, ...fields };
  entries = [
    ...entries,
    { kind: "ceph.daemon", state: "done", body, number, openedNumber: number } as unknown as Entry,
  ];
};

describe("a request that names a member", () => {
  it("sets the cluster's settings if it starts the first gateways", () => {
    enable({ targets: ["n1", "n2"] }, "a");
    expect(services.rgw).toMatchObject({ port: null, tls: { port: 443, certificate: "a".repeat(64) } });
    enable({ port: 8080 });
    expect(listeners([n1, n2, n3])).toEqual(["8080 443 a", "- 443 a", "8080 443 a"]);
  });

  it("leaves the cluster's settings alone while its gateways wait for their hosts", () => {
    enable({ count: 2 }, "a");
    format = 6;
    expect(() => enable({ targets: ["n1"], port: 8080 })).toThrow("format 7");
    format = 7;
    enable({ targets: ["n1"], port: 8080 });
    expect(listeners([n1, n2])).toEqual(["8080 443 a", "- 443 a"]);
  });

  it("displaces no gateway that the cluster has placed", () => {
    enable({ count: 2 });
    for (const handle of ["n1", "n2"]) deploy(handle);
    enable({ targets: ["n1"] });
    expect(stored().count).toBe(2);
    enable({ targets: ["n3"] });
    expect(stored().count).toBe(3);
  });

  it("is kept beside a concurrent request for another member", () => {
    const merge = serviceEntry(s3Kind).spec.merge as MergeRule<GatewaySpec>;
    enable({ targets: ["n1", "n2"] });
    enable({ targets: ["n1"], port: 8080 });
    enable({ targets: ["n2"] }, "b");
    const fields = merge.split(stored());
    expect(Object.keys(fields)).toEqual(expect.arrayContaining([`ports.${n1}`, `ports.${n2}`]));
    expect(merge.join(fields)).toEqual(stored());
  });

  it("opens HTTP on no other gateway", () => {
    enable({ targets: ["n1", "n2"] }, "a");
    enable({ targets: ["n1"], port: 8080 });
    expect(listeners()).toEqual(["8080 443 a", "- 443 a"]);
    enable({ targets: ["n1"] });
    expect(listeners()).toEqual(["- 443 a", "- 443 a"]);
  });

  it("gives HTTPS to that member alone, which then keeps it", () => {
    enable({});
    enable({ targets: ["n2"] }, "b");
    enable({ targets: ["n2"] });
    enable({ port: 8080 });
    expect([listeners(), prefersTls(stored())]).toEqual([["8080", "- 443 b"], false]);
    enable({}, "c");
    expect(listeners()).toEqual(["- 443 c", "- 443 b"]);
  });

  it("can use the authority's certificate while the cluster serves only HTTP", () => {
    enable({});
    services.rgw = specAfterEnabling(daemon, { targets: ["n2"], https: true }, { issued: "d".repeat(64) });
    expect(listeners()).toEqual(["80", "80 443 d"]);
    enable({ https: true, ssl_port: 8443 });
    expect(listeners()).toEqual(["80 8443 d", "80 443 d"]);
  });

  it("lets the member gain the cluster's HTTPS beside its own port", () => {
    enable({});
    enable({ targets: ["n2"], port: 8443 });
    const issued = { issued: "d".repeat(64) };
    expect(() => specAfterEnabling(daemon, { targets: [], https: true, ssl_port: 8443 }, issued)).toThrow(
      "both HTTP and HTTPS",
    );
    services.rgw = specAfterEnabling(daemon, { targets: [], https: true }, issued);
    expect(listeners()).toEqual(["80 443 d", "8443 443 d"]);
  });

  it("is refused before format 7, unless it changes no other gateway anyway", () => {
    format = 6;
    enable({ targets: ["n1"], port: 8080 });
    enable({ targets: ["n1"], port: 8081 });
    enable({ targets: ["n2"], port: 8081 });
    expect(services.rgw).toEqual({ port: 8081, targets: [n1, n2], count: 0 });
    expect(() => enable({ targets: ["n2"], port: 80 })).toThrow("format 7");
    expect(() => enable({ targets: ["n2"] }, "a")).toThrow("format 7");
    expect(() => enable({ bind_address: "192.0.2.1" })).toThrow("format 7");
  });

  it("leaves no settings behind for a later gateway of that member", () => {
    enable({});
    enable({ targets: ["n2"], port: 8080, bind_address: "192.0.2.2" }, "b");
    disablePlaced(daemon, s3Kind, { targets: ["n2"], all: false });
    expect(services.rgw).toEqual({ port: 80, targets: [n1], count: 0 });
    enable({ targets: ["n2"], port: 8080 });
    enable({ targets: ["n1"], count: 1 });
    expect(services.rgw).toEqual({ port: 80, targets: [n1], count: 1 });
  });
});

it("keeps a bind address on its member, until a request omits it", () => {
  expect(() => enable({ targets: ["n2"], bind_address: "192.0.2.1" })).toThrow("any interface of n2");
  expect(() => enable({ count: 2, bind_address: "192.0.2.1" })).toThrow("--target");
  enable({ bind_address: "192.0.2.1" });
  deploy("n1");
  expect(() => enable({ count: 2 })).toThrow("cannot move it");
  enable({ count: 2, targets: ["n1"] });
  services.rgw = specWithCertificate(daemon, undefined, given("a"));
  expect(listeners([n1, n2])).toEqual(["80 443 a 192.0.2.1", "80 443 a"]);
  enable({ targets: ["n1"] });
  expect(listeners()).toEqual(["80 443 a"]);
});

it("replaces the local gateway's own certificate, and otherwise the common one", () => {
  enable({ targets: ["n1", "n2", "n3"] }, "a");
  services.rgw = specWithCertificate(daemon, n2, given("b"));
  services.rgw = specWithCertificate(daemon, undefined, given("c"));
  expect(listeners()).toEqual(["- 443 c", "- 443 b", "- 443 c"]);
  services.rgw = specWithCertificate(daemon, n1, given("d"));
  services.rgw = specWithCertificate(daemon, undefined, given("e"));
  expect(listeners()).toEqual(["- 443 e", "- 443 b", "- 443 c"]);
});

it("renews a certificate that all HTTPS gateways share, and refuses one for another member", () => {
  enable({ targets: ["n1", "n2"] });
  enable({ targets: ["n1", "n2"] }, "a");
  services.rgw = specWithCertificate(daemon, undefined, given("b"));
  expect(listeners()).toEqual(["- 443 b", "- 443 b"]);
  services.rgw = specWithCertificate(daemon, n2, given("c"));
  const renewal = { ...given("d"), renewed: [given("c").digest] };
  expect(() => specWithCertificate(daemon, undefined, renewal)).toThrow("only the gateway on n2");
});

it("writes nothing when the job of a placement policy resumes", async () => {
  enable({}, "a");
  const policy = { mode: "reconcile", members: { n1: { rgw: { enabled: true, ssl: false, port: 80 } } } };
  services.placement = policy;
  const tools = { memory: { begun: true } } as unknown as JobTools;
  const resumed = placementJob.run(
    { ...daemon, settled: async () => undefined } as Daemon,
    { policy, certificates: {} },
    tools,
  );
  await expect(resumed).rejects.toMatchObject({ code: "PLACEMENT_FAILED" });
  expect(listeners()).toEqual(["- 443 a"]);
});

it("moves own settings to the successor, and to no further gateway", () => {
  enable({});
  enable({ targets: ["n2"] }, "b");
  enable({ count: 2 });
  const body = daemonBody.parse({ type: "rgw", handle: "n1" });
  const ownerOfNew = (running: PeerId[], departing: PeerId[]) => {
    const daemons = [...running.map((id) => ({ peer: id, body })), { peer: n3, body: undefined }];
    return assignSettings(
      s3Kind,
      stored(),
      daemons,
      departing.map((id) => ({ peer: id, body })),
    ).get(n3);
  };
  expect([ownerOfNew([n1], [n2]), ownerOfNew([n2], [n1]), ownerOfNew([], [n1])]).toEqual([n2, n3, n3]);
  deploy("n1");
  deploy("n3", { settingsOf: n2 });
  enable({ port: 8080 });
  expect(listeners([n1, n2, n3])).toEqual(["8080", "8080", "- 443 b"]);
});

it("refuses to turn HTTPS on for the cluster if no gateway would follow", () => {
  enable({});
  enable({ targets: ["n1"], ssl: false });
  const turnOn = (...targets: string[]) =>
    specAfterEnabling(daemon, { targets, https: true }, { issued: "d".repeat(64) });
  expect(() => turnOn()).toThrow("cannot turn HTTPS on");
  services.rgw = turnOn("n1");
  expect(listeners()).toEqual(["80 443 d"]);
});

it("displaces no automatic gateway for a member of the placement policy", () => {
  enable({ count: 1 });
  deploy("n1");
  expect(specWithMembers(daemon, new Map([[n2, { ssl: false }]]))).toMatchObject({ count: 2, targets: [n2] });
});

it("reads a placement policy that was stored with `rgw` as a boolean", () => {
  const policy = { mode: "reconcile", members: { n1: { rgw: true, storage_eligible: true } } };
  expect(storedPolicy.parse(policy).members).toEqual({ n1: { storage_eligible: true } });
});

describe("NFS gateways", () => {
  const enableNfs = (request: object) =>
    configureNfsGateways(daemon, { cluster_id: "files", targets: [], ...request });
  const ports = (): number[] =>
    [n1, n2].map((id) => nfsKind.configFor(nfsKind.spec.parse(services.nfs), id).port);

  it("have their own ports from format 7 on", () => {
    enableNfs({});
    format = 6;
    expect(() => enableNfs({ targets: ["n2"], bind_port: 2051 })).toThrow("format 7");
    enableNfs({ targets: ["n2"], bind_port: 2049 });
    format = 7;
    enableNfs({ targets: ["n2"], bind_port: 2051 });
    enableNfs({ bind_port: 2050 });
    expect(ports()).toEqual([2050, 2051]);
  });

  it("refuse a minimum version for a single member, and say how to change all", () => {
    enableNfs({ targets: ["n2"], v4_min_version: 0 });
    expect(() => enableNfs({ targets: ["n3"], v4_min_version: 2 })).toThrow("the same minimum version");
    expect(() => enableNfs({ v4_min_version: 2 })).toThrow("the same minimum version");
    enableNfs({});
    enableNfs({ v4_min_version: 2 });
    expect(services.nfs).toMatchObject({ minVersion: 2 });
  });
});
