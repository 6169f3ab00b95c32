import { z } from "zod";
import type { Entry } from "../../state/journal/types.ts";
import { bootstrapBody, cephAccess, kinds } from "../decisions.ts";
import type { Planner } from "../engine/controller.ts";

/** Kind of the first entry of every journal; its body names the founder and the public network. */
export const foundKind = "cluster.found";

/** What the founding says of Ceph. Without a word, the founder bootstraps it at once. */
export const cephOrigin = z.object({
  /** Ceph waits for `cluster bootstrap-ceph`. */
  deferCeph: z.boolean().optional(),
  /** Ceph ran before the cluster, with these monitors. */
  adopted: cephAccess.pick({ fsid: true, monitors: true }).optional(),
});

export function originOf(entries: readonly Entry[]): z.infer<typeof cephOrigin> {
  const body = entries.find(({ kind }) => kind === foundKind)?.body;
  return body === undefined ? {} : cephOrigin.parse(body);
}

/** The decision that makes, or made, Ceph's first monitor. */
export function bootstrapOf(entries: readonly Entry[]): Entry | undefined {
  return entries.find(({ kind, state }) => kind === kinds.bootstrap && state !== "abandoned");
}

/** False for a Ceph cluster that was adopted, or that was created by a version without these defaults. */
export function hasSecureDefaults(entries: readonly Entry[]): boolean {
  return bootstrapBody.safeParse(bootstrapOf(entries)?.body).data?.secureDefaults === true;
}

/** Whether the cluster was founded without Ceph, and has not begun to bootstrap it. */
export function isDeferred(entries: readonly Entry[]): boolean {
  return originOf(entries).deferCeph === true && bootstrapOf(entries) === undefined;
}

export const deferredText = "the cluster has no Ceph yet: microceph cluster bootstrap-ceph";

/** Whether Ceph is adopted and not taken over yet: then the cluster changes only what an operator names. */
export function isGuest(entries: readonly Entry[]): boolean {
  if (originOf(entries).adopted === undefined) return false;
  return !entries.some(({ kind, state }) => kind === kinds.takeOver && state === "done");
}

/** For a planner that counts on all of Ceph being the cluster's own. */
export function unlessGuest(journal: { entries(): readonly Entry[] }, planner: Planner): Planner {
  return (signal, epoch) => (isGuest(journal.entries()) ? Promise.resolve([]) : planner(signal, epoch));
}
