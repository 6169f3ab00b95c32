import { expect, it } from "vitest";
import { etcdConditions } from "../../../../../src/features/monitoring/status/etcd-conditions.ts";
import type { EtcdFacts } from "../../../../../src/state/document/cluster-document.ts";
import { described } from "../../../../support/conditions.ts";
import { partialMember } from "../../../../support/partial-member.ts";

const damaged = { damaged: ["/microceph/secret/ceph"], keyLost: false };

function conditionsOf(voters: string[], etcd: EtcdFacts) {
  const members = new Map(["n1", "n2"].map((name) => [name, { name, handle: name }]));
  const cluster = partialMember({
    self: "n2",
    voters: () => voters,
    journal: { members: () => members },
    presence: { stateOf: () => "alive" },
    document: { view: () => ({ labels: {}, nodes: { n1: { etcd } } }) },
  });
  return etcdConditions(cluster).map(described);
}

it("names the damaged value, and advises a restore only if no voter has an intact copy", () => {
  const problem = expect.stringContaining("n1 has damaged data (/microceph/secret/ceph)");
  expect(conditionsOf(["n1"], damaged)).toMatchObject([
    { code: "VOTER_DAMAGED", problem, remedy: expect.stringContaining("microceph cluster restore") },
  ]);
  expect(conditionsOf(["n1", "n2"], damaged)).toMatchObject([
    { code: "VOTER_DAMAGED", problem, remedy: expect.stringContaining("all voters are online") },
  ]);
});

it("ignores what a former voter has published", () => {
  expect(conditionsOf(["n2"], damaged)).toEqual([]);
});

it("warns of a lost signing key", () => {
  expect(conditionsOf(["n1"], { damaged: [], keyLost: true })).toMatchObject([{ code: "SIGNING_KEY_LOST" }]);
});
