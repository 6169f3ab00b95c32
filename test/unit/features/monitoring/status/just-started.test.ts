import { expect, it } from "vitest";
import { plain } from "#cli/render/paint.ts";
import { verdictOf } from "#features/admin/page-server/sentences.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { statusConditions } from "#features/monitoring/status/conditions.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { statusOverview } from "#features/monitoring/status/overview.ts";
import { conditionReport } from "#health/report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import { all, type Change, factsAfter, member, secondsAgo, set, silent } from "../incidents/scenario.ts";

const bootstrap = {
  kind: "ceph.bootstrap",
  state: "done",
  body: {
    fsid: "00000000-1111-2222-3333-444444444444",
    handle: "n1",
    address: "10.0.0.1",
    publicNetwork: "10.0.0.0/24",
    clusterNetwork: null,
  },
};

const noCeph = set({ health: null, quorum: [], groupStates: [], snapshot: null });
const noQuorum =
  (epoch: number | null = null): Change =>
  (facts) => {
    const lease = {
      ...facts.mesh.lease,
      holder: null,
      epoch,
      quorum: "lost" as const,
      lostSince: secondsAgo(1),
    };
    return { ...facts, mesh: { ...facts.mesh, lease } };
  };
const noPeers = all(...["n2", "n3"].map((name) => member(name, { presence: "suspect", lastSeen: null })));

function statusAfter(change: Change, isJustStarted: boolean): StatusReport {
  const facts = factsAfter(change);
  const cluster = partialMember({
    cephView: { isJustStarted, health: facts.health, misses: facts.health === null ? 4 : 0 },
    journal: { entries: () => [bootstrap], members: () => new Map() },
    document: {
      view: () => ({ labels: {}, nodes: {}, settings: {} }),
      problems: () => [],
      lostEdits: () => [],
    },
    documentSync: { differing: () => [] },
    voter: {},
    voters: () => [],
    quorum: {},
  });
  const own = statusConditions({ cluster, loop: { slow: false } } as NodeContext, facts.mesh);
  const conditions = [...facts.conditions, ...own];
  return {
    ...healthyStatus(),
    ...facts.mesh,
    health: facts.health,
    conditions: conditions.map((one) => conditionReport(one, undefined)),
    incidents: deriveIncidents({ ...facts, conditions }),
  };
}

const codesOf = ({ incidents = [] }: StatusReport): string[] => incidents.map(({ code }) => code);

it.each<[string, Change, string]>([
  ["Ceph", noCeph, "MONITORS_SILENT"],
  ["a leader", noQuorum(), "ELECTION"],
  ["anybody", all(noCeph, noQuorum(), noPeers), "QUORUM_LOST"],
])(
  "calls the health unknown until it has heard from %s, but only just after the start",
  (_, change, later) => {
    const status = statusAfter(change, true);
    expect(status.incidents).toMatchObject([{ code: "HEALTH_UNKNOWN", severity: "info" }]);
    expect(status.conditions).toMatchObject([{ severity: "info" }]);
    expect(verdictOf(status)).toMatchObject({ tone: "info", label: "Checking" });
    expect(statusOverview(status, plain)).not.toMatch(/NO QUORUM|error|warning/);
    expect(codesOf(statusAfter(change, false))).toEqual([later]);
  },
);

it("does not vouch for the data before Ceph has answered", () => {
  expect(statusAfter(noCeph, true).incidents).toMatchObject([{ data: { state: "unknown" } }]);
});

it.each<[string, Change, string[]]>([
  ["a healthy cluster", all(), []],
  ["a failed host", all(noCeph, silent("n3")), ["HOST_DOWN", "HEALTH_UNKNOWN"]],
  ["a failed majority", all(noQuorum(), silent("n2"), silent("n3")), ["QUORUM_LOST"]],
  ["the loss of a quorum that it had", all(noQuorum(7), noPeers), ["QUORUM_LOST"]],
])("reports %s at once after the start", (_, change, codes) => {
  expect(codesOf(statusAfter(change, true))).toEqual(codes);
});
