import { bootId } from "#ceph/runner/processes.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { deliverChanges, expireChanges } from "#features/storage/share-volumes/change-record.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { oneAtATime } from "#process/one-at-a-time.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { formatFor } from "#version/formats.ts";
import { smbKind } from "../kind.ts";
import { changeLog, hasAuditModule } from "../samba.ts";
import { Spool } from "./spool.ts";

const deliveryIntervalMs = 10_000;
const hourMs = 3_600_000;

export function hasChangeRecord(member: MemberContext): boolean {
  return formatOf(member) >= formatFor.changeRecord;
}

/** Delivers the changes that this node's gateway has logged, also after the gateway has left. */
export class Recorder implements Resident {
  readonly #node: NodeContext;
  readonly #inOrder = oneAtATime();
  readonly #task: PeriodicTask;
  #isStopped = false;
  #spool: { readonly member: MemberContext; readonly spool: Spool } | undefined;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#task = new PeriodicTask(
      (signal) => node.cluster?.cephView.answers && this.deliver(node.cluster, signal),
      (error) =>
        node.log.warn({ error: messageOf(error) }, "could not store the deletions and renames by SMB yet"),
    );
  }

  async follow(): Promise<void> {
    if (!this.#isStopped && !this.#task.isStarted) this.#task.start(deliveryIntervalMs);
  }

  deliver(member: MemberContext, signal: AbortSignal): Promise<void> {
    return this.#inOrder(async () => {
      if (!hasChangeRecord(member)) return;
      if (this.#spool?.member !== member) this.#spool = { member, spool: await spoolOf(member) };
      await this.#spool.spool.deliver(signal);
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#task.stop();
    await this.#spool?.spool
      .close()
      .catch((error: unknown) =>
        this.#node.log.warn(
          { error: messageOf(error) },
          "could not store the position in the log of SMB changes",
        ),
      );
  }
}

async function spoolOf(member: MemberContext): Promise<Spool> {
  const { cephNode } = member.deps;
  const gateway = cephNode.daemons.of(smbKind);
  const node = { ...cephNode.deps, handle: cephNode.handle };
  return new Spool({
    handle: node.handle,
    log: changeLog(node),
    boot: await bootId(),
    now: () => member.deps.now() / 1000,
    hasGateway: () => gateway.isHere,
    // The connections of a gateway that an earlier version started have not loaded the module.
    hasAuditing: async () => !gateway.isOutdated && (await hasAuditModule(node)),
    deliver: (delivery, signal) => deliverChanges(pathsOf(member), delivery, signal),
  });
}

/** The leader deletes old changes once a day. */
export function changeExpiryReconciler(member: MemberContext): Reconciler {
  const { deps, document } = member;
  let dueAt = deps.steadyNow() + hourMs;
  return {
    triggers: [],
    failureMessage: "could not expire the record of deletions and renames",
    run: async (signal) => {
      if (deps.steadyNow() < dueAt || member.quorum.report().holder !== member.self) return;
      if (!member.cephView.answers || document.refetching || !hasChangeRecord(member)) return;
      dueAt = deps.steadyNow() + 24 * hourMs;
      const shares = sharesOf(document.view().services).map(({ path }) => path);
      const hosts = namedMembers(member).map(({ handle }) => handle);
      await expireChanges(pathsOf(member), { shares, hosts, now: deps.now() / 1000 }, signal);
    },
  };
}
