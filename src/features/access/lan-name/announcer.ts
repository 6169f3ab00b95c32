import type { SharedName } from "#discovery/core/shared-name.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type LanName, lanNameOf, putRename } from "#features/cluster/host-names/spec.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import { RunningAnnouncement } from "./announcement.ts";
import type { ResponderState } from "./contract.ts";
import { type MemberPlan, memberPlan } from "./member-plan.ts";

/** A device that claims every name must not be able to fill the document's history. */
const renameIntervalMs = 60_000;

interface Running {
  readonly announcement: RunningAnnouncement;
  /** The label that the document had when it was last read or written. */
  storedLabel: string;
  storedAt: number;
}

/** Announces the cluster's name while the plan chooses this member. Any other member has no socket and no timer for it. */
export class Announcer implements Resident {
  /** The port on which this node serves the web page; null if it does not. The page's server sets it. */
  pagePort: number | null = null;
  readonly #node: NodeContext;
  #running: Running | null = null;
  /** What another member announces, as far as this member knows. */
  #predecessor: SharedName | undefined;
  #watched: { readonly member: MemberContext; readonly subscriptions: readonly (() => void)[] } | null = null;
  #stopped = false;

  readonly follow = coalesceCalls(() =>
    this.#reconcile().catch((error: unknown) =>
      this.#node.log.warn({ error: messageOf(error) }, "could not announce the cluster's name"),
    ),
  );

  constructor(node: NodeContext) {
    this.#node = node;
  }

  get state(): ResponderState {
    return (
      this.#running?.announcement.state ?? {
        requested: null,
        claimed: null,
        windows: false,
        windows_error: null,
      }
    );
  }

  plan(member: MemberContext): MemberPlan | null {
    return memberPlan(member, this.pagePort);
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.follow();
  }

  async #reconcile(): Promise<void> {
    const member = this.#stopped ? null : this.#node.cluster;
    this.#watch(member);
    const name = member && lanNameOf(member);
    const plan = member && name?.enabled ? this.plan(member) : null;
    if (member === null || name === null || plan === null) return this.#withdraw();

    const { address, services, announcer } = plan;
    const shared = { owner: member.options.cluster.id, label: name.label, address, services };
    if (announcer.id !== member.self) {
      this.#predecessor = shared;
      return this.#withdraw();
    }
    if (this.#running !== null && isOutdated(this.#running, name, announcer.address)) {
      await this.#withdraw();
      // The cluster may have changed during the goodbye.
      return this.#reconcile();
    }
    this.#running ??= this.#start(shared, name.requested, announcer.address);
    this.#storeRename(member, this.#running, name);
    await this.#running.announcement.update(
      shared,
      services.some(({ windows }) => windows),
    );
  }

  #start(shared: SharedName, requested: string, ownAddress: string): Running {
    const { log } = this.#node;
    log.info({ name: `${shared.label}.local` }, "this member now announces the cluster's name");
    const announcement = new RunningAnnouncement(
      shared,
      { ownAddress, requested, predecessor: this.#predecessor },
      { log, onChange: () => void this.follow() },
    );
    this.#predecessor = undefined;
    return { announcement, storedLabel: shared.label, storedAt: Number.NEGATIVE_INFINITY };
  }

  #storeRename(member: MemberContext, running: Running, name: LanName): void {
    const { claimed } = running.announcement.state;
    const now = this.#node.steadyNow();
    running.storedLabel = name.label;
    if (claimed === null || claimed === name.label || now - running.storedAt < renameIntervalMs) return;
    running.storedAt = now;
    putRename(member, { from: name.requested, to: claimed });
    running.storedLabel = claimed;
    this.#node.log.warn(
      { taken: name.label, name: claimed },
      "another device on the network already uses the cluster's name",
    );
  }

  async #withdraw(): Promise<void> {
    const running = this.#running;
    this.#running = null;
    await running?.announcement.stop();
  }

  /** `follow` runs by itself when the document changes, but the plan also depends on presence and on the journal. */
  #watch(member: MemberContext | null): void {
    if (member === (this.#watched?.member ?? null)) return;
    for (const unsubscribe of this.#watched?.subscriptions ?? []) unsubscribe();
    const follow = (): void => void this.follow();
    this.#watched = member && {
      member,
      subscriptions: [member.presence.on("change", follow), member.journal.on("change", follow)],
    };
  }
}

/** Whether the announcement must begin again, because the name or this member's address was changed. */
function isOutdated({ announcement, storedLabel }: Running, name: LanName, ownAddress: string): boolean {
  const { options, state } = announcement;
  const isRelabelled = name.label !== storedLabel && name.label !== state.claimed;
  return isRelabelled || options.requested !== name.requested || options.ownAddress !== ownAddress;
}
