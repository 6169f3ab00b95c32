import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { reachConditions } from "#features/access/ingress/reach-conditions.ts";
import { memberPlan } from "#features/access/lan-name/member-plan.ts";
import { smbAddress } from "#features/access/smb/address.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const vip = "192.0.2.200";
const hosts = ["n1", "n2", "n3"] as const;
type Host = (typeof hosts)[number];
const ingress = { vip, prefix: 24, port: 80, targets: [], count: 3 };
const smb = { port: 445, serverName: "HOME", targets: [], count: 1 };
const holds = { virtualIps: [{ address: vip, since: "2027-01-01T00:00:00Z" }] };
const taken = { foreignDevice: { vip, hardwareAddress: "02:00:00:00:00:77" } };
const unreached = (holder: string, ...ports: number[]) => ({
  unreachedEndpoints: ports.map((port) => `${vip}:${port}@${holder}`),
});

interface State {
  readonly facts?: Partial<Record<Host, object>>;
  readonly subnet?: string;
  readonly offline?: readonly Host[];
  readonly name?: object;
  readonly ingress?: object;
}

/** As n1 sees it. Every member has the ingress, and n2 has the SMB gateway and, by default, the virtual IP. */
function clusterWith({ facts = {}, subnet = "192.0.2", offline = [], ...state }: State) {
  const addressOf = (host: string): string =>
    `${offline.includes(host as Host) ? "192.0.2" : subnet}.${host.slice(1)}`;
  const name = { enabled: true, name: "nas", domain: null, ...state.name };
  const services = { ingress: { ...ingress, ...state.ingress }, smb, "lan-name": name };
  const published = { n2: holds, ...facts };
  const nodes = Object.fromEntries(hosts.map((id) => [id, { addresses: [addressOf(id)], ...published[id] }]));
  const entries = [
    ...hosts.map((handle) => ({ ...ingress, type: "ingress", handle })),
    { ...smb, type: "smb", handle: "n2" },
  ].map((body) => ({ kind: kinds.daemon, state: "done", body }));
  return partialMember({
    self: "n1",
    publicAddress: addressOf,
    presence: { stateOf: (id: string) => (offline.includes(id as Host) ? "failed" : "alive") },
    deps: { cephNode: { kinds: registeredKinds } },
    document: { view: () => ({ services, settings: {}, labels: {}, nodes }) },
    journal: {
      members: () => new Map(hosts.map((id) => [id, { handle: id, name: id }])),
      entries: () => entries,
    },
  });
}

it.each<[string, State, string, string[]]>([
  ["all is well", {}, vip, []],
  ["a failover has just begun", { facts: { n2: {} } }, vip, []],
  ["only the holder's microcephd has stopped", { offline: ["n2"] }, vip, []],
  ["one member gets no answer", { facts: { n1: unreached("n2", 80, 445) } }, vip, []],
  [
    "reports name a former holder",
    { facts: { n1: unreached("", 80, 445), n3: unreached("", 80, 445) } },
    vip,
    [],
  ],
  [
    "SMB is blocked",
    { facts: { n1: unreached("n2", 445), n3: unreached("n2", 445) } },
    vip,
    ["GATEWAY_UNREACHABLE"],
  ],
  [
    "the whole address is blocked",
    { facts: { n1: unreached("n2", 80, 445), n3: unreached("n2", 80, 445) } },
    "192.0.2.2",
    ["VIRTUAL_IP_UNREACHABLE"],
  ],
  [
    "nobody holds the address",
    { facts: { n1: unreached("", 80, 445), n2: unreached("", 80, 445) } },
    "192.0.2.2",
    ["VIRTUAL_IP_UNREACHABLE"],
  ],
  ["another device answers", { facts: { n2: { ...holds, ...taken } } }, "192.0.2.2", ["VIRTUAL_IP_TAKEN"]],
  ["the subnet has changed", { subnet: "198.51.100" }, "198.51.100.2", ["VIRTUAL_IP_OUTSIDE_NETWORK"]],
  [
    "the subnet has changed while a member was off",
    { subnet: "198.51.100", offline: ["n3"] },
    "198.51.100.2",
    ["VIRTUAL_IP_OUTSIDE_NETWORK"],
  ],
  ["only this member has moved", { subnet: "198.51.100", offline: ["n2", "n3"] }, vip, []],
])("points the name and raises conditions when %s", (_, state, address, codes) => {
  const cluster = clusterWith(state);
  expect(memberPlan(cluster, null)?.address).toBe(address);
  expect(reachConditions(cluster).map(({ code }) => code)).toEqual(codes);
});

it("counts SMB as served at its own host only if the clients' name points there", () => {
  const subnet = "198.51.100";
  expect(smbAddress(clusterWith({ subnet }))).toMatchObject({ address: `${subnet}.2`, problem: null });
  for (const name of [{ enabled: false }, { domain: "nas.example" }])
    expect(smbAddress(clusterWith({ subnet, name })).problem).toContain("is outside the cluster's network");
});

it("names the other device, and asks the owner to act only for a fixed address", () => {
  const textFor = (spec: object): string | undefined =>
    reachConditions(clusterWith({ facts: { n3: taken }, ingress: spec }))[0]?.text;
  expect(textFor({})).toMatch(/02:00:00:00:00:77.*nas\.local points to n2.*Give that device.*--vip auto$/);
  expect(textFor({ lease: { mac: "02:00:00:00:00:01", seconds: 3600 } })).toContain(
    "The cluster is asking the router for another address",
  );
});
