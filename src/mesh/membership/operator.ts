import { MicrocephError } from "#errors/microceph-error.ts";
import { type ClusterId, isClusterId } from "#ids/ids.ts";
import { type Tombstone, verifyCertificate } from "../identity/certificate.ts";
import { type ClusterKey, generateClusterKey } from "../identity/cluster-key.ts";
import { hostLocalNetwork } from "./cidr.ts";
import type { Context } from "./context.ts";
import type { FounderRole } from "./founder-role.ts";
import { type Admission, clusterOf, type Lifecycle } from "./lifecycle.ts";
import { isLater } from "./member-role.ts";
import { provenClusters } from "./neighbours.ts";
import { checkNetworks, networkAlone, ownNetworks } from "./public-network.ts";
import { shownCluster } from "./status.ts";

export interface BootstrapOptions {
  readonly clusterName?: string;
  /**
   * The CIDR of one of this node's subnets, or `hostLocalNetwork`. Default: the subnet of the default route, or else
   * the only subnet that leads to other hosts.
   */
  readonly publicNetwork?: string;
}

/** The identity of a cluster that is being restored from a backup. */
export interface Restoration {
  readonly key: ClusterKey;
  readonly name: string;
  /** A comma-separated list of CIDRs. */
  readonly publicNetwork: string;
}

/** The lifecycle transitions that an operator or this node's daemon requests. `Membership` documents each of them. */
export class Operator {
  readonly #context: Context;
  readonly #founder: FounderRole;

  constructor(context: Context, founder: FounderRole) {
    this.#context = context;
    this.#founder = founder;
  }

  join(clusterIdOrName: string | undefined): { readonly cluster: ClusterId | null } {
    const { record } = this.#context;
    const state = record.current;
    if (state.state === "founded") throw alreadyInitialized(state);
    if (state.state === "removed") throw removedNode();
    const bound = clusterOf(state);
    const cluster = clusterIdOrName === undefined ? null : this.#clusterNamed(clusterIdOrName);
    const isOther = cluster !== null && bound !== null && bound !== cluster;
    if (isOther && state.state === "member") throw alreadyInitialized(state);
    if (state.state !== "member") record.bindTo(cluster);
    else if (cluster === null && !record.isChosen) this.#assertOnlyCluster();
    if (isOther) this.release();
    else if (bound !== null) record.setChosen(bound, true);
    return { cluster };
  }

  bootstrapAlone(options: BootstrapOptions): ClusterId {
    const { settings } = this.#context;
    this.#assertFresh();
    const interfaces = this.#context.interfaces();
    if (options.publicNetwork !== undefined && options.publicNetwork !== hostLocalNetwork)
      checkNetworks(options.publicNetwork, ownNetworks(interfaces));
    const publicNetwork = options.publicNetwork ?? networkAlone(interfaces);
    const key = generateClusterKey();
    const name = options.clusterName ?? settings.clusterName;
    this.#found({ key, name, publicNetwork }, "requested by an operator");
    return key.id;
  }

  restore(restoration: Restoration): void {
    this.#assertFresh();
    this.#found(restoration, "restored from a backup");
  }

  release(): boolean {
    const state = this.#context.record.current;
    switch (state.state) {
      case "claimed":
        this.#context.become({ state: "fresh" }, "released by an operator");
        return true;
      case "founding":
        this.#founder.giveUp("released by an operator", true);
        return true;
      case "member":
      case "founded":
        throw alreadyInitialized(state);
      default:
        return false;
    }
  }

  admitted({ certificate: value, clusterName, contacts }: Admission): void {
    const { self, record } = this.#context;
    const state = record.current;
    const cluster = clusterOf(state);
    const certificate = cluster === null ? undefined : verifyCertificate(value, { peer: self, cluster });
    if (state.state === "member" && certificate !== undefined) return;
    if (certificate === undefined || (state.state !== "founded" && state.state !== "claimed")) {
      throw new MicrocephError(
        "INTERNAL",
        `a node in the state "${state.state}" cannot accept a certificate`,
      );
    }
    this.#context.become({ state: "member", certificate, clusterName, contacts }, "admitted");
  }

  renewed(value: unknown): void {
    const { self, record } = this.#context;
    const state = record.current;
    if (state.state !== "member") return;
    const certificate = verifyCertificate(value, { peer: self, cluster: state.certificate.cluster });
    // Store the renewed certificate without calling the lifecycle hooks. The node is still a member, and only presents
    // the new certificate from now on.
    if (certificate !== undefined) record.become({ ...state, certificate });
  }

  removed(tombstone: Tombstone): void {
    const { self, record } = this.#context;
    const state = record.current;
    if (state.state !== "member" || tombstone.cluster !== state.certificate.cluster) return;
    if (tombstone.peer !== self || !isLater(tombstone, state.certificate)) return;
    this.#context.become({ state: "removed", tombstone }, "removed by its cluster");
  }

  #assertFresh(): void {
    const state = this.#context.record.current;
    if (state.state === "removed") throw removedNode();
    if (state.state !== "fresh") throw alreadyInitialized(state);
  }

  #found({ key, name, publicNetwork }: Restoration, why: string): void {
    const at = new Date(this.#context.clock.now()).toISOString();
    this.#context.become({ state: "founded", key, name, acceptors: [], publicNetwork, at }, why);
  }

  /** The clusters that this node sees. A member's own cluster is the first, also if no other member is online. */
  #knownClusters(): { readonly id: ClusterId; readonly name: string }[] {
    const state = this.#context.record.current;
    const seen = provenClusters(this.#context.neighbours(), this.#context.clock.now());
    if (state.state !== "member") return seen;
    const own = { id: state.certificate.cluster, name: state.clusterName };
    return [own, ...seen.filter(({ id }) => id !== own.id)];
  }

  /** An owner who misses a new machine in one cluster must not choose the other cluster, which has taken it. */
  #assertOnlyCluster(): void {
    const own = shownCluster(this.#context.record.current);
    const other = this.#knownClusters().find(({ id }) => id !== own?.id);
    if (other === undefined) return;
    throw new MicrocephError(
      "AMBIGUOUS_CLUSTER",
      `the cluster ${own?.name} (${own?.id}) has taken this node, which also sees the cluster ${other.name} (${other.id})`,
      {
        hint: `To stay, run \`microceph mesh join ${own?.id}\`. Otherwise, run \`microceph cluster leave\`.`,
      },
    );
  }

  #clusterNamed(text: string): ClusterId {
    if (isClusterId(text)) return text;
    const clusters = this.#knownClusters();
    const fitting = clusters.filter(({ name }) => name === text);
    const [cluster] = fitting;
    if (cluster === undefined) {
      const list = clusters.map(({ id, name }) => `${name} (${id})`).join(", ");
      throw new MicrocephError(
        "NOT_FOUND",
        `no cluster named ${text} is visible on the network; seen: ${list || "none"}`,
      );
    }
    if (fitting.length > 1) {
      const ids = fitting.map(({ id }) => id).join(", ");
      throw new MicrocephError("AMBIGUOUS_CLUSTER", `${fitting.length} clusters are named ${text}: ${ids}`);
    }
    return cluster.id;
  }
}

function alreadyInitialized(state: Lifecycle): MicrocephError {
  const cluster = shownCluster(state);
  const bond =
    state.state === "member" ? "is a member of" : state.state === "claimed" ? "is claimed by" : "is creating";
  return new MicrocephError(
    "ALREADY_INITIALIZED",
    `this node ${bond} cluster ${cluster?.name} (${cluster?.id})`,
    { data: { state: state.state, cluster: cluster?.id ?? null } },
  );
}

function removedNode(): MicrocephError {
  return new MicrocephError(
    "ALREADY_INITIALIZED",
    "this node was removed from its cluster: run `microceph cluster reset` first",
  );
}
