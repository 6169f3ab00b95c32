import { expect, it } from "vitest";
import { KindRegistry } from "#control/services/registry.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { outdatedOtherServices, restartOtherServices } from "#features/lifecycle/upgrade/other-services.ts";
import { registeredKinds } from "../../../control/registered.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const outdated = { n1: ["ingress.n1", "ingress-vip.n1"], n2: ["ingress-vip.n2"], n3: ["osd.3"] };

it.each([
  ["n1", ["n2", "n1"]],
  ["n2", ["n1", "n2"]],
])("plans the restart of the ingress on %s last while it holds the virtual IP", (holder, order) => {
  const cluster = {
    deps: { cephNode: { kinds: new KindRegistry([ingressKind]) } },
    journal: { members: () => Object.keys(outdated).map((name) => [name, { name, handle: name }]) },
    presence: { stateOf: () => "alive" },
    document: {
      view: () => ({ labels: {}, nodes: { [holder]: { virtualIps: [{ address: "192.0.2.9" }] } } }),
    },
  };
  const installations = Object.entries(outdated).map(([handle, units]) => ({
    handle,
    programs: { outdated_units: units },
  }));
  const steps = outdatedOtherServices(cluster as never, installations as never);
  expect(steps.map(({ host }) => host)).toEqual(order);
});

it.each([
  ["has moved with the virtual IP", "n2", ["ingress"]],
  ["had no successor", "n1", ["ingress", "smb"]],
])("interrupts a gateway once that %s", async (_, successor, expected) => {
  const restarts: string[] = [];
  let handle = "n1";
  const inject = async ({ method }: { method: string }) => {
    if (method !== "GET") restarts.push("ingress");
    handle = successor;
    return { body: { type: "sync", metadata: { id: "job", state: "success" } } };
  };
  const cluster = {
    self: "n1",
    deps: { cephNode: { kinds: registeredKinds }, inject },
    journal: {
      members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])),
      entries: () => [daemonEntry(2, { type: "smb", handle, serverName: "A", port: 445 })],
    },
    presence: { stateOf: () => "alive" },
    document: { view: () => ({ labels: {}, nodes: {}, services: {} }) },
  };
  const names = await restartOtherServices(
    [{ handle: "n1", programs: { outdated_units: outdated.n1 } }] as never,
    [{ type: "smb", id: "n1", host: "n1", running: "earlier", installed: "current" }],
    async (_percent, { type }) => void restarts.push(type),
    { cluster, signal: new AbortController().signal, report: () => undefined } as never,
  );
  expect([restarts, names]).toEqual([expected, ["smb.n1", "ingress.n1"]]);
});
