import type { CephNode } from "#control/ceph-node.ts";
import type { Presence } from "#mesh/presence/presence.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import type { JournalCopy } from "#state/journal/journal-copy.ts";
import type { ClusterDeps, MemberContext } from "./member-context.ts";

// Each interface in this file is a small subset of `MemberContext`. A function declares only the subsets that it needs,
// joined with `&`. Its signature then shows what it can access, and a test can easily build the argument.

export interface ReadsDocument {
  readonly document: Pick<DocumentStore, "view">;
}

export interface WritesDocument extends Pick<MemberContext, "wake"> {
  readonly document: Pick<DocumentStore, "view" | "setSetting" | "setService" | "setLabels" | "setRemoval">;
}

export interface ReadsJournal {
  readonly journal: Pick<JournalCopy, "entries" | "members" | "tombstones" | "head">;
}

/** Who the members are, what they have published, and which of them are online. */
export interface KnowsMembers
  extends ReadsDocument,
    ReadsJournal,
    Pick<MemberContext, "self" | "handle" | "voters"> {
  readonly presence: Pick<Presence, "stateOf">;
}

export type KnowsAddresses = Pick<MemberContext, "addressesOf" | "publicAddress" | "publicNetwork">;

export interface KnowsServices {
  readonly deps: { readonly cephNode: Pick<CephNode, "kinds"> };
}

export interface RunsCephCommands {
  readonly deps: { readonly cephNode: Pick<CephNode, "commands"> };
}

/** Sends API requests to other members, or to this one. */
export interface CallsMembers extends Pick<MemberContext, "self" | "forward"> {
  readonly deps: Pick<ClusterDeps, "inject">;
}

export interface HasClocks {
  readonly deps: Pick<ClusterDeps, "now" | "steadyNow">;
}

export interface WaitsForEvents {
  readonly deps: { readonly events: Pick<ClusterDeps["events"], "next"> };
}

export interface WritesLog {
  readonly deps: Pick<ClusterDeps, "log">;
}

export interface UsesLocalStore {
  readonly deps: Pick<ClusterDeps, "store">;
}

/** Knows the cluster's UUID, monitors and administrator key, once Ceph exists. */
export interface KnowsCephAccess {
  readonly deps: { readonly cephNode: Pick<CephNode, "access"> };
}

/** Predicts where Ceph will place data after a change. */
export interface PredictsPlacement {
  readonly deps: { readonly cephNode: Pick<CephNode, "placement"> };
}

export type Forecasts = HasClocks & UsesLocalStore & PredictsPlacement & RunsCephCommands;
