import { z } from "zod";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Entry } from "#state/journal/types.ts";
import { bootstrapBody, cephAccess, kinds } from "../decisions.ts";
import type { Planner } from "../engine/controller.ts";

/** The kind of the first entry of every journal. Its body names the founder and the public network. */
export const foundKind = "cluster.found";

/**
 * What the journal's first entry records about Ceph. Without `deferCeph` and `adopted`, the founder bootstraps Ceph
 * immediately.
 */
export const cephOrigin = z.object({
  /** Ceph is not bootstrapped until an operator runs `cluster bootstrap-ceph`. */
  deferCeph: z.boolean().optional(),
  /** The operator chose keys of the older type for the Ceph that the founder bootstraps. */
  olderCipher: z.boolean().optional(),
  /** Ceph existed before the cluster, with these monitors. */
  adopted: cephAccess.pick({ fsid: true, monitors: true }).optional(),
});

export function originOf(entries: readonly Entry[]): z.infer<typeof cephOrigin> {
  const body = entries.find(({ kind }) => kind === foundKind)?.body;
  return body === undefined ? {} : cephOrigin.parse(body);
}

/** The decision that creates Ceph's first monitor, whether it is open or done. */
export function bootstrapOf(entries: readonly Entry[]): Entry | undefined {
  return entries.find(({ kind, state }) => kind === kinds.bootstrap && state !== "abandoned");
}

/** False for a Ceph cluster that was adopted, or that was created by a version without these defaults. */
export function hasSecureDefaults(entries: readonly Entry[]): boolean {
  return bootstrapBody.safeParse(bootstrapOf(entries)?.body).data?.secureDefaults === true;
}

/** Whether the operator chose keys of the older type when Ceph was bootstrapped. */
export function hasOlderCipher(entries: readonly Entry[]): boolean {
  return bootstrapBody.safeParse(bootstrapOf(entries)?.body).data?.olderCipher === true;
}

/** Whether the cluster was created without Ceph, and has not started to bootstrap it. */
export function isDeferred(entries: readonly Entry[]): boolean {
  return originOf(entries).deferCeph === true && bootstrapOf(entries) === undefined;
}

export const cephDeferred: Condition = defineCondition({
  code: "CEPH_DEFERRED",
  severity: "warning",
  problem: say`the cluster has no Ceph yet`,
  advice: say`to start it, ${run("bootstrapCeph")}`,
}).raise();
export const deferredText: string = cephDeferred.text;

/**
 * Whether the cluster has adopted an existing Ceph, but has not taken over its management yet. Until then, the cluster
 * makes only the changes that an operator requests.
 */
export function isGuest(entries: readonly Entry[]): boolean {
  if (originOf(entries).adopted === undefined) return false;
  return !entries.some(({ kind, state }) => kind === kinds.takeOver && state === "done");
}

/** Disables a planner while Ceph is only adopted, because the planner assumes that the cluster manages all of Ceph. */
export function unlessGuest(journal: { entries(): readonly Entry[] }, planner: Planner): Planner {
  return (signal, epoch) => (isGuest(journal.entries()) ? Promise.resolve([]) : planner(signal, epoch));
}
