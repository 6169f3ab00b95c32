import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { servicePlanner } from "#control/services/planner.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { registeredKinds } from "../registered.ts";

/** n1 has the ingress, n2 could. The result plans at a second, with these addresses of n1. */
function ingress(vip = "192.0.2.10", result: unknown = null) {
  const told = { vip: "192.0.2.10", prefix: 24, port: 80, tlsPort: 443 };
  const body = { type: "ingress", handle: "n1", ...told };
  const member = { zone: null, alive: true, leaving: null, servicesLost: false, admitted: 1 };
  let state = { second: 0, addresses: [] as string[] };
  const planner = servicePlanner(ingressKind, {
    kinds: registeredKinds,
    ceph: () => ({}),
    services: () => ({ ingress: { ...told, vip, targets: [], count: 1 } }),
    entries: () => [{ kind: kinds.daemon, state: "done", body, result, openedNumber: { revision: 2 } }],
    members: () => [
      { ...member, peer: "n1", handle: "n1", addresses: state.addresses },
      { ...member, peer: "n2", handle: "n2", addresses: ["192.0.2.2", "198.51.100.2"] },
    ],
    addressIn,
    now: () => state.second * 1000,
    later: () => undefined,
    explain: () => undefined,
  } as unknown as PlannerDeps);
  return async (second: number, ...addresses: string[]) => {
    state = { second, addresses };
    const proposals = await planner(new AbortController().signal, 1);
    for (const { reason } of proposals)
      expect(reason, "names the service").toMatch(/^run the ingress on n2,/);
    return proposals.map(({ lane }) => lane);
  };
}

it("the ingress stays on a host that reports no address for less than a minute", async () => {
  const plan = ingress();
  expect(await plan(0)).toEqual([]);
  expect(await plan(1, "192.0.2.1")).toEqual([]);
  expect(await plan(100)).toEqual([]);
  expect(await plan(159)).toEqual([]);
  expect(await plan(160)).toEqual(["ingress.n2"]);
});

it("a virtual IP in another network is placed at once", async () => {
  expect(await ingress("198.51.100.10")(0, "192.0.2.1")).toEqual(["ingress.n2"]);
});

it("replaces a daemon whose deployment is unconfirmed, even if its host has returned", async () => {
  expect(await ingress("192.0.2.10", { unconfirmed: true })(0, "192.0.2.1")).toEqual(["ingress.n2"]);
});

it("keeps the daemons of a service whose settings cannot be read", async () => {
  expect(await ingress("not an address".repeat(100))(0, "192.0.2.1")).toEqual([]);
});
