import { statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { keptUnits } from "#ceph/runner/unit-directory.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import { type UnfinishedUpdate, unfinishedUpdateFact } from "#node/installation/unfinished-fact.ts";
import type { NodeContext } from "#node/node-context.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { lastTrialFault } from "./last-trial.ts";

/** This node's daemons that keep a newer version than the active one, because that version has opened their data. */
export async function ownKeptUnits({ cluster, cephRuntime }: NodeContext): Promise<string[]> {
  return [
    ...(cluster === null ? [] : (await keptUnits(cluster.deps.cephNode.deps.paths.supervisors)).keys()),
    ...(cephRuntime.wouldDowngradeEtcd ? ["etcd"] : []),
  ];
}

/** Lets every member report this member's unfinished update, and whether that update can be undone. */
export async function publishUnfinishedUpdate(node: NodeContext): Promise<void> {
  const { cluster, cephRuntime, settings } = node;
  if (cluster === null) return;
  const previous = cephRuntime.isUpdateUnfinished ? previousPackage(settings.stateDir) : null;
  const fault = previous && lastTrialFault(cluster.deps.store);
  const update: UnfinishedUpdate | null = previous && {
    previous_build: previous.build,
    // The previous package was packed when the update began.
    since: statSync(previous.file).mtime.toISOString(),
    kept_units: await ownKeptUnits(node),
    ...(fault && { fault }),
  };
  const published = readFact(unfinishedUpdateFact, cluster.document.view().nodes[cluster.self]) ?? null;
  if (!isDeepStrictEqual(update, published)) cluster.reconcilers.report(unfinishedUpdateFact, update);
}
