import type { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import type { Handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import type { DaemonBody } from "../decisions.ts";
import type { KeyValueStore } from "./deployment-record.ts";

/** The `services` part of the document: the desired state of every service, by name. */
export type DesiredServices = Readonly<Record<string, Json>>;

/** A client that a gateway has refused because of its protocol. */
export interface RefusedClient {
  readonly address: string;
  /** What the client used, such as "SMB1". */
  readonly protocol: string;
  /** What the client must use instead, such as "SMB2 or SMB3". */
  readonly alternative: string;
  /** In milliseconds since 1970. */
  readonly at: number;
}

/**
 * A type of daemon that decisions place on hosts and remove again. The executors and the agent's step know daemons only
 * through this interface. `Config` is the daemon's configuration: all fields of the decision's body except the type and
 * the host.
 */
export interface DaemonKind<Config = unknown, Local extends LocalDaemon<Config> = LocalDaemon<Config>> {
  /** Names the kind in the journal, the document, unit names and the state directory. It can never change. */
  readonly type: string;
  /** Names one daemon in a sentence, for example "S3 gateway". */
  readonly title: string;
  readonly config: z.ZodType<Config>;
  /** Null if the daemon does not connect to Ceph. */
  readonly cephx: Cephx | null;
  /** A daemon is deployed again if the fingerprint of its desired configuration differs from the deployed one. */
  fingerprint(config: Config): string;
  /** Runs on the leader before the task is sent, for example to create pools. It must be idempotent. */
  prepare?(config: Config, ceph: CephCommands, call: CallOptions): Promise<Preparation>;
  /** Runs on the leader before the daemon's key is deleted. It must be idempotent. */
  beforeRemoval?(handle: Handle, ceph: CephCommands, call: CallOptions): Promise<unknown>;
  /** Creates the object that manages the daemon on this node. Every member has one, whether or not it runs the daemon. */
  daemon(node: LocalNode): Local;
}

/** What a Ceph user may do, by service: `mon`, `osd`, `mds` or `mgr`. */
export type Capabilities = Readonly<Record<string, string>>;

export interface Cephx {
  readonly capabilities: Capabilities;
  /**
   * The broader capabilities that earlier versions granted, by service (`mon`, `osd` …). An existing key that still has
   * them is restricted to `capabilities`.
   */
  readonly formerCapabilities?: Capabilities;
  /**
   * Sets application tags on the daemon's pools, because the daemon's `osd` capability grants access to pools by tag.
   * An existing key with broader capabilities is restricted only after this call has succeeded.
   */
  tagPools?(
    node: Pick<DaemonDeps, "paths" | "run" | "log">,
    ceph: Pick<CephCommands, "pools" | "run">,
    call: CallOptions,
  ): Promise<void>;
  /** The Ceph user of the daemon that a decision places or removes; null if the body does not identify one. */
  entity(body: DaemonBody): string | null;
}

/** Either the secrets that the task carries besides the cephx key, or the reason to abandon the decision. */
export interface Preparation {
  readonly secrets?: Readonly<Record<string, Json>>;
  readonly abandon?: string;
}

/** The parts of the node that a local daemon may use. All of them work at boot, without the mesh and without etcd. */
export interface LocalNode extends DaemonDeps {
  readonly handle: Handle;
  readonly memory: KeyValueStore;
  /** Runs Ceph commands as client.admin. Returns null until this node has access data for a Ceph cluster. */
  readonly commands: () => CephCommands | null;
  /** This node's address in the public network; null while it has none. */
  readonly publicAddress: () => string | null;
  /** The name of the interface that has an address in a network (CIDR); null if none has. */
  readonly interfaceIn: (network: string) => string | null;
  /** The ports on which this node listens at the virtual IP; null if this node cannot hold the virtual IP. */
  readonly virtualPorts: () => Promise<readonly number[] | null>;
  /** Calls `rebind` on every local daemon. */
  readonly rebindAll: () => Promise<void>;
}

/** One member's view of the desired services, the journal, the virtual IP and the members' addresses. */
export interface ClusterState {
  readonly services: DesiredServices;
  readonly entries: readonly Entry[];
  /** The format that the member uses. */
  readonly format: number;
  readonly virtualIp: VirtualIp | null;
  /** A member's address in the public network; null if the member is unknown or has published none. */
  readonly addressOf: (handle: Handle) => string | null;
  readonly factsOf: (handle: Handle) => NodeFacts | undefined;
}

/** The virtual IP: the address at which clients reach services on whichever host currently holds it. */
export interface VirtualIp {
  readonly address: string;
  /** Every port that is in use at this address. The first two are S3's, for HTTP and HTTPS. */
  readonly ports: readonly number[];
  /** The services that are reached through this address, by name. */
  readonly services: readonly string[];
}

export interface Deployment<Config> {
  readonly config: Config;
  /** The daemon's cephx key; empty if it has none. */
  readonly key: string;
  /** The secrets that `prepare` returned, not yet validated. */
  readonly secrets: Readonly<Record<string, unknown>>;
  readonly cluster: ClusterState;
  readonly by: DecisionNumber;
  /** Throws unless the decision is still open. Call it right before anything is changed, because a dry run ends here. */
  readonly confirm: () => Promise<void>;
  readonly signal: AbortSignal;
}

export interface Restart {
  readonly report: (progress: string) => void;
  /** True if no fault causes the restart, so that it may wait for clients, and may trust the daemon's state. */
  readonly isPlanned?: boolean;
  readonly signal: AbortSignal;
}

export interface ProbeFailure {
  /** Completes the sentence "The daemon ...", for example "refuses connections on port 80". */
  readonly problem: string;
  /** True if the cause lies outside the daemon, so that a restart would not help. */
  readonly external?: boolean;
  /**
   * True if the daemon is certainly faulty. Otherwise, the probe may have failed only because the daemon is starting.
   */
  readonly conclusive?: boolean;
  /** True if the daemon answers, but cannot read from Ceph. */
  readonly lacksStorage?: boolean;
}

/** The daemon of one kind on this node. Every method can run again after a crash at any point. */
export interface LocalDaemon<Config = unknown> {
  /**
   * Whether the daemon is deployed on this node. A service that can move with the virtual IP must provide this
   * property.
   */
  readonly isHere?: boolean;
  /** Deploys or reconfigures the daemon, and resolves when it serves. */
  deploy(deployment: Deployment<Config>): Promise<void>;
  /** Reverts an interrupted deployment. @returns false if the deployment has taken effect and cannot be reverted */
  undo(config: Config): Promise<boolean>;
  /** Starts or adopts the daemon at boot, from local files alone. It does nothing if the daemon is not deployed. */
  start(signal: AbortSignal): Promise<void>;
  /** Restarts the daemon with the installed binaries, and resolves when it serves. */
  restart(restart: Restart): Promise<void>;
  /** Removes the daemon, unless a decision after `by` has deployed it again. @returns whether it was removed */
  remove(by: DecisionNumber): Promise<boolean>;
  /** Deletes the daemon's records, and what its helpers leave behind, because this node has left its cluster. */
  forget(): void | Promise<void>;
  /** The daemon's Ceph user and the key in its keyring; undefined if it has none. */
  storedKey(): Promise<{ readonly entity: string; readonly key: string } | undefined>;
  /**
   * Called when this node's address or its ports at the virtual IP have changed. Resolves when the daemon listens on
   * the new ones.
   */
  rebind?(): Promise<void>;
  /** The ports on which this daemon listens at the virtual IP; null if it is not deployed. */
  virtualPorts?(): Promise<readonly number[] | null>;
  /** Waits a bounded time for the clients whose writes a planned move of this gateway would interrupt. */
  awaitWriters?(signal: AbortSignal): Promise<void>;
  /** Called on each possible successor before a planned move of the virtual IP. */
  expectMove?(): void;
  /**
   * Stops a gateway that is about to move with the virtual IP, so that its clients see their connections close. `start`
   * starts it again.
   */
  disconnect?(): Promise<void>;
  /** Gives the virtual IP up, and does not compete for it until `wait` has settled. Only the ingress implements this. */
  withoutVirtualIp?(wait: () => Promise<unknown>): Promise<void>;
  /** Sends the running daemon a request in its own protocol. @returns null if the daemon answers */
  probe?(signal: AbortSignal): Promise<ProbeFailure | null>;
  /**
   * Names the shares, or a sample of them, whose files the running gateway can reach. This costs more than `probe`, so
   * only an update calls it, before and after it restarts the gateway.
   */
  workingShares?(signal: AbortSignal): Promise<readonly string[]>;
  /**
   * Why the daemon makes its clients wait although it answers, as it may after its start; null if it does not. Completes
   * the sentence "The daemon ...".
   */
  clientDelay?(): Promise<string | null>;
  /** The faults of the running daemon, as fields that this member adds to its facts. Empty if there are no faults. */
  faults?(): Promise<Partial<NodeFacts>>;
  /** The latest refusals in the daemon's log, oldest first. Anybody can cause them, so only `doctor` reads them. */
  refusedClients?(): Promise<readonly RefusedClient[]>;
  /**
   * For a daemon that Ceph's maps do not list: the installed version of its program, and whether the running process
   * uses binaries that have since been replaced on disk.
   */
  program?(): Promise<{ readonly installed: string; readonly replaced: boolean } | null>;
}

/** How long a planned move, restart or reboot waits for writers whose handles it would end. A maintenance allows a move 60 s. */
export const writerTimeoutMs = 20_000;
