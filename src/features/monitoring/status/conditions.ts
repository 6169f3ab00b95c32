import type { Condition } from "../../../api/contract/health.ts";
import type { MeshStatus } from "../../../api/contract/mesh-status.ts";
import { fsidOf } from "../../../node/member/cluster-facts.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { isElecting } from "../../cluster/mesh/election.ts";
import { publishedWitnesses } from "../../lifecycle/host-rollback/halt-record.ts";
import { fault, warning } from "./condition.ts";
import { documentConditions } from "./document-conditions.ts";
import { etcdConditions } from "./etcd-conditions.ts";

/** Askings of Ceph in a row without an answer: an election ends sooner. */
const missesShown = 4;

/** Whether anything can be decided, by Ceph too, and how this daemon itself is. */
export function statusConditions({ cluster, loop }: NodeContext, mesh: MeshStatus): Condition[] {
  const { lease } = mesh;
  const found: Condition[] = [];
  if (isElecting(mesh)) {
    found.push(warning("QUORUM_LOST", "the voters are electing a leader, so changes wait for a few seconds"));
  } else if (lease.quorum === "lost") {
    const since = lease.lostSince ? ` since ${lease.lostSince}` : "";
    const text = `a majority of the voters is unreachable${since}, so the cluster cannot make changes; if those voters are permanently lost, run: microceph cluster recover --dry-run`;
    found.push(fault("QUORUM_LOST", text));
  }
  const hasCeph = cluster !== null && fsidOf(cluster.journal.entries()) !== null;
  if (
    lease.quorum === "ok" &&
    hasCeph &&
    cluster.cephView.misses >= missesShown &&
    publishedWitnesses(cluster) === null
  ) {
    const text =
      "the Ceph monitors do not respond, although the voters have quorum; if the monitor stores are lost on every host, run: microceph cluster recover --monitors-from-osds --dry-run";
    found.push(fault("MONITORS_SILENT", text));
  }
  const lost = cluster?.voter.lost ?? cluster?.voter.refused ?? null;
  if (lost !== null) found.push(fault("VOTER_STOPPED", lost));
  if (lost === null && cluster?.quorum.ownSilent === true) {
    const text = "etcd on this node does not respond, so this voter counts as offline";
    found.push(warning("VOTER_SILENT", text));
  }
  if (cluster !== null) found.push(...etcdConditions(cluster));
  if (loop.slow) {
    const text =
      "microcephd on this node is overloaded or short of CPU time, so it is slow to respond and slow to detect failures";
    found.push(warning("EVENT_LOOP_SLOW", text));
  }
  return cluster === null ? found : [...found, ...documentConditions(cluster)];
}
