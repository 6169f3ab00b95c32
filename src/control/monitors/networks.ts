import { ofKinds } from "#ids/derived.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { kinds, networksBody, renumberPayload } from "../decisions.ts";
import type { Step } from "../engine/agent.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorDeps } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { wholeMaps } from "./renumber.ts";

/** The networks that Ceph's daemons are configured with, and the ID of the decision that set them. */
export interface DecidedNetworks {
  readonly id: string;
  readonly publicNetwork: string;
  readonly clusterNetwork: string | null;
}

/**
 * The networks from the last completed decision that changed Ceph's networks. Null if there is no such decision, or if
 * a later renumbering or rebuild of the monitors has set the networks again.
 */
export function changedNetworks(entries: readonly Entry[]): DecidedNetworks | null {
  const last = ofKinds(entries, kinds.networks, ...wholeMaps).findLast(({ state }) => state === "done");
  const body = last?.kind === kinds.networks ? networksBody.safeParse(last.body).data : undefined;
  if (last === undefined || body === undefined) return null;
  return { id: last.id, publicNetwork: body.publicNetwork, clusterNetwork: body.clusterNetwork };
}

/** Makes every online member rewrite its ceph.conf. An offline member does so when it learns of the decision. */
export function networksExecutor(
  deps: Pick<ExecutorDeps, "access" | "alive" | "sendTask" | "handed" | "restamp" | "current">,
): Executor {
  return async (entry, signal) => {
    const { publicNetwork, clusterNetwork } = networksBody.parse(entry.body);
    const access = { ...(await deps.access(signal)), publicNetwork, clusterNetwork };
    const payload = { access };
    await deps.handed(entry.id);
    const results = await Promise.allSettled(
      [...deps.alive().values()].map((peer) => handOver(deps, entry, peer, payload, signal)),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
    const text =
      clusterNetwork === null ? publicNetwork : `${publicNetwork}, and ${clusterNetwork} between OSDs`;
    return done(because(`Ceph uses the network ${text}`, entry));
  };
}

export function networksStep(node: CephNode): Step {
  return async ({ entry, body, payload }, { confirm }) => {
    const { publicNetwork, clusterNetwork } = networksBody.parse(body);
    const { access } = renumberPayload.parse(payload);
    await confirm();
    if (node.access === null) await node.configure(access);
    await node.applyNetworks({ id: entry, publicNetwork, clusterNetwork });
    return null;
  };
}
