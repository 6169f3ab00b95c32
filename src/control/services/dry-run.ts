// A deployment that its host keeps refusing, for example because a port is in use, is retried without journal records.
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { daemonBody, kinds } from "../decisions.ts";
import type { Planner, Proposal } from "../engine/controller.ts";
import { isSame } from "../engine/refusals.ts";
import type { ClusterState } from "./daemon-kind.ts";

/** How often in a row the journal records the same refusal. */
const recordedRefusals = 3;
/** How many unrecorded refusals the planner sees. It needs them to try the hosts in turn. */
const rememberedRefusals = 100;

/**
 * Runs the deployment of a service on this node up to its first confirmation, before which it changes nothing.
 * @returns the message of the error that the deployment has met; null if it would proceed
 */
export async function dryRun(
  node: Pick<CephNode, "kinds" | "daemons">,
  cluster: ClusterState,
  body: Json,
  signal: AbortSignal,
): Promise<string | null> {
  const kind = node.kinds.service(daemonBody.parse(body).type);
  const config = kind.config.parse(body);
  const end = new Error("the dry run has ended");
  const confirm = (): Promise<void> => Promise.reject(end);
  const by = { generation: 0, revision: 0 };
  try {
    await node.daemons.of(kind).deploy({ config, key: "", secrets: {}, cluster, by, confirm, signal });
  } catch (error) {
    if (error !== end) return messageOf(error);
  }
  return null;
}

export interface DryRunDeps {
  readonly entries: () => readonly Entry[];
  /** The result of `dryRun` on a host; undefined if it is unknown. */
  readonly dryRunOn: (host: PeerId, body: Json, signal: AbortSignal) => Promise<Json | undefined>;
}

/** Wraps a service's planner. To that planner, a failed dry run looks like one more abandoned decision. */
export function withDryRuns(
  deps: DryRunDeps,
  plannerOf: (entries: () => readonly Entry[]) => Planner,
): Planner {
  let unrecorded: readonly Entry[] = [];
  const planner = plannerOf(() =>
    unrecorded.length === 0 ? deps.entries() : [...deps.entries(), ...unrecorded],
  );
  const withDryRun = (proposal: Proposal): Proposal => {
    const { agent, body } = proposal;
    const refusal = repeatedRefusal(proposal, deps.entries());
    if (refusal === undefined || agent === null) return { ...proposal, isUrgent: true };
    // The leader itself has refused the deployment, so only a change of the configuration can help.
    if (!refusal.handed) return proposal;
    const stillFails = async (signal: AbortSignal): Promise<boolean> => {
      if ((await deps.dryRunOn(agent, body, signal)) !== refusal.reason) return false;
      unrecorded = [...unrecorded, refusal].slice(-rememberedRefusals);
      return true;
    };
    return { ...proposal, isUrgent: true, stillFails };
  };
  return async (signal, epoch) => {
    const current = [...new Set(unrecorded)].filter(
      (entry) => repeatedRefusal(entry, deps.entries()) === entry,
    );
    unrecorded = unrecorded.filter((entry) => current.includes(entry));
    return (await planner(signal, epoch)).map(withDryRun);
  };
}

/** The last deployment of this service to this host, if it and those before it were the same and failed alike. */
function repeatedRefusal(
  decision: Pick<Entry, "kind" | "body" | "agent">,
  entries: readonly Entry[],
): Entry | undefined {
  const { type } = fieldsOf(decision.body);
  const latest = entries
    .filter(
      ({ kind, agent, body }) =>
        kind === kinds.daemon && agent === decision.agent && fieldsOf(body).type === type,
    )
    .slice(-recordedRefusals);
  const last = latest[recordedRefusals - 1];
  const isAlike = (entry: Entry): boolean =>
    entry.state === "abandoned" && entry.reason === last?.reason && isSame(entry, decision);
  return latest.every(isAlike) ? last : undefined;
}
