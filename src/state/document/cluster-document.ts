import type { z } from "zod";
import type { PeerId } from "#ids/ids.ts";
import type { DeepReadonly, Json } from "#ids/json.ts";
import type { Admission } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";
import type { joinToken, osdRemoval } from "./entry-schemas.ts";
import type { coreFacts } from "./node-facts.ts";

/**
 * What a node reports about itself. Each node writes and signs only its own facts. The facts contain no liveness
 * information or other rapidly changing values.
 */
export interface NodeFacts extends DeepReadonly<Omit<z.output<typeof coreFacts>, "disks">> {
  readonly disks: Json;
}

type Fact<Key extends keyof NodeFacts> = NonNullable<NodeFacts[Key]>;
export type OsdDevice = NonNullable<Fact<"osds">[number]["devices"]>[number];
export type OtherDisk = Fact<"otherDisks">[number];
export type FailedProbe = Fact<"notAnswering">[number];
export type CephLink = Fact<"cephLinks">[number];
export type SlowLink = Fact<"slowLinks">[number];
export type HeldVirtualIp = Fact<"virtualIps">[number];
export type MemoryFacts = Fact<"memory">;
export type EtcdFacts = Fact<"etcd">;
export type RollbackFacts = Fact<"rollback">;
export type StuckVoterChange = Fact<"stuckVoterChange">;

/** The labels that an operator or an operation has set on a node. */
export interface NodeLabels {
  readonly zone?: string;
  readonly name?: string;
  /**
   * Set while the node is being removed from the cluster. `moving` means that the node's data and roles are first moved
   * to other nodes. `dead` means that the node is treated as permanently lost. The label is cleared when the removal is
   * cancelled or complete.
   */
  readonly leaving?: string;
  /**
   * The operator's preference for the voter, monitor, manager and metadata server roles. The value `away` moves these
   * roles off this node, and the value `preferred` moves them onto this node.
   */
  readonly seats?: string;
  /**
   * The PeerId that the host had before it was reinstalled. Set once `cluster take-back` has completed all steps.
   */
  readonly predecessor?: string;
}

/** A request to remove an OSD from Ceph. */
export type OsdRemoval = DeepReadonly<z.infer<typeof osdRemoval>>;

/**
 * A token with which one node may join without an operator's approval. The document stores only the hash of its secret.
 */
export type JoinToken = DeepReadonly<z.infer<typeof joinToken>>;

/** The document as the rest of the daemon sees it: only the valid entries, resolved for the current time. */
export interface ClusterDocument {
  readonly settings: Readonly<Record<string, string>>;
  readonly admission: Admission;
  /** The approvals and denials that are in effect. Expired approvals are omitted. */
  readonly approvals: Readonly<Record<PeerId, Approval>>;
  /**
   * The document entries that features define for themselves, such as the desired state of a service, by entry name.
   */
  readonly services: Readonly<Record<string, Json>>;
  readonly labels: Readonly<Record<PeerId, NodeLabels>>;
  readonly nodes: Readonly<Record<PeerId, NodeFacts>>;
  /**
   * The join tokens by ID. A token normally has one value. It has several values if two nodes presented the token to
   * different members at the same time, because each member then recorded a different use. The values are sorted by the
   * time of use, in the same order on every member.
   */
  readonly tokens: Readonly<Record<string, readonly JoinToken[]>>;
  /** The removal requests by OSD UUID. */
  readonly removals: Readonly<Record<string, OsdRemoval>>;
}

/** An entry of the document that is ignored, and the reason. */
export interface DocumentProblem {
  /** Key of the entry, such as `node/12D3…`. */
  readonly path: string;
  readonly text: string;
}
