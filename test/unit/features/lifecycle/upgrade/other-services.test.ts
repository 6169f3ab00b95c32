import { expect, it } from "vitest";
import { KindRegistry } from "../../../../../src/control/services/registry.ts";
import { ingressKind } from "../../../../../src/features/access/ingress/kind.ts";
import { outdatedOtherServices } from "../../../../../src/features/lifecycle/upgrade/other-services.ts";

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
