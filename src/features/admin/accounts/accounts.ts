import { messageOf } from "#errors/microceph-error.ts";
import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { discoveredNodes } from "#node/discovered-nodes.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { formatFor } from "#version/formats.ts";
import { Activity } from "./activity.ts";
import { pageSecrets } from "./collection.ts";
import type { SharedState } from "./state.ts";

const jobWaitMs = 600_000;

/** This node's copy of the accounts and their history. It exists whether or not the web page is enabled. */
export class Accounts implements Resident {
  readonly replica: Replica<SharedState>;
  readonly activity: Activity;
  readonly #node: NodeContext;
  #isStopped = false;

  constructor(node: NodeContext) {
    this.#node = node;
    this.replica = node.secrets.replicaOf(pageSecrets);
    this.activity = new Activity({
      replica: this.replica,
      nodeName: (target) => this.nodeName(target),
      waitForOwnJob: (id) => node.jobs.wait(id, jobWaitMs),
      now: () => node.now(),
      storesEndings: () => node.cluster !== null && formatOf(node.cluster) >= formatFor.historyEndings,
    });
    this.replica.onChange(() => void this.follow());
    node.resident(Certificates).recordChange = (route) => this.activity.recordCommand(route, {});
  }

  async follow(): Promise<void> {
    if (this.#isStopped) return;
    this.activity.recordEnds().catch((error: unknown) => {
      this.#node.log.warn({ error: messageOf(error) }, "could not record the end of a job in the history");
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
  }

  nodeName(target: string | undefined): string {
    const { cluster, settings, identity } = this.#node;
    const isTarget = ({ id }: { readonly id: string }): boolean => id === (target ?? identity.peerId);
    const node = cluster && (namedMembers(cluster).find(isTarget) ?? discoveredNodes(cluster).find(isTarget));
    return node?.name ?? target ?? settings.name;
  }
}
