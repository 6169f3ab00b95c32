import {
  type PublishedAddress,
  readOsdAddresses,
  readServerAddresses,
} from "#ceph/command/published-addresses.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { Condition } from "#health/condition.ts";
import { networksOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { type DaemonHost, vanishedAddresses } from "./vanished-addresses.ts";

const pollIntervalMs = 5_000;
const callTimeoutMs = 15_000;
/** A host may have had an address too briefly to publish it, so the maps are also read at this interval. */
const rereadIntervalMs = 600_000;

type Node = Pick<NodeContext, "cluster" | "log" | "steadyNow">;

/**
 * Compares the addresses in Ceph's maps with the members' addresses. The maps are read after a member's addresses have
 * changed, and then until every daemon has followed.
 */
export class AddressWatch implements Resident {
  readonly #node: Node;
  readonly #task: PeriodicTask;
  #published: readonly PublishedAddress[] = [];
  #lastRead: { readonly hosts: string; readonly at: number } | null = null;

  constructor(node: Node) {
    this.#node = node;
    this.#task = new PeriodicTask(
      (signal) => this.#poll(signal),
      (error) =>
        node.log.debug({ error: messageOf(error) }, "could not read the addresses of Ceph's daemons"),
    );
  }

  async follow(): Promise<void> {
    if (!this.#task.isStarted) this.#task.start(pollIntervalMs);
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Empty while the monitors do not answer, because the maps are then unknown and that outage is reported itself. */
  conditions(): Condition[] {
    const { cluster } = this.#node;
    const networks = cluster && networksOf(cluster.journal.entries());
    if (!networks || !cluster.cephView.answers) return [];
    const monitors = (cluster.deps.cephNode.access?.monitors ?? []).flatMap(({ name, addresses }) =>
      addresses.map(({ address }): PublishedAddress => ({ type: "mon", id: name, address })),
    );
    return vanishedAddresses([...monitors, ...this.#published], this.#hosts(), networks);
  }

  #hosts(): DaemonHost[] {
    const { cluster } = this.#node;
    if (cluster === null) return [];
    const { nodes } = cluster.document.view();
    return namedMembers(cluster)
      .filter(({ alive }) => alive)
      .map(({ id, name, handle }) => ({
        member: { id, name },
        handle,
        addresses: cluster.addressesOf(id),
        osds: (nodes[id]?.osds ?? []).flatMap(({ osd, state }) => (state === "running" ? osd : [])),
      }));
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { cluster } = this.#node;
    if (cluster === null || !cluster.cephView.answers) return;
    const hosts = JSON.stringify(this.#hosts());
    const at = this.#node.steadyNow();
    const isCurrent = this.#lastRead?.hosts === hosts && at - this.#lastRead.at < rereadIntervalMs;
    if (isCurrent && this.conditions().length === 0) return;
    const ceph = commandsOf(cluster);
    const call = { deadlineMs: callTimeoutMs, signal };
    const osds = (await readOsdAddresses(ceph, call))
      .filter(({ up }) => up === 1)
      .flatMap(({ osd, public_addrs, cluster_addrs }) =>
        [public_addrs, cluster_addrs].map(
          (address): PublishedAddress => ({ type: "osd", id: String(osd), address }),
        ),
      );
    this.#published = [...(await readServerAddresses(ceph, call)), ...osds];
    this.#lastRead = { hosts, at };
  }
}
