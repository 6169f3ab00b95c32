import type { OpenFile } from "#api/contract/services.ts";
import { daemonBody, kinds } from "#control/decisions.ts";
import { isFollowing } from "#control/services/follow-virtual-ip.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { readFrom } from "#node/member-job.ts";
import { virtualIpCandidates, virtualIpHolders } from "#node/services/placed-report.ts";
import type { Entry } from "#state/journal/types.ts";
import { type SambaRecords, smbEndpoints } from "./contract.ts";
import { survivesHandover, writtenFilesIn } from "./locks.ts";
import { exportRecords, installedFormat, runningFormat } from "./records.ts";
import { readStored, type SambaNode, sambaLocks, sambaPid, stopSamba } from "./samba.ts";

/** Clients ask for a timeout of one or two minutes, after which they give their handles up. */
const lifetimeMs = 120_000;
const deadlineMs = 5_000;

/**
 * Carries durable handles, with their leases and locks, from a gateway that stops as planned to the next one. The only
 * copy of the records is in this object, so a crash loses it, and whoever takes it first is the only one to get it.
 */
export class Handover {
  readonly #node: SambaNode;
  #held: { readonly records: SambaRecords; readonly until: number } | null = null;
  /** Null until this node runs as a member. */
  member: MemberContext | null = null;
  /** The hosts that have announced a planned move of the virtual IP. */
  #announced = { hosts: [] as readonly PeerId[], until: 0 };

  constructor(node: SambaNode) {
    this.#node = node;
  }

  /** Stops the gateway, and holds its records. Call it before the eviction, which would invalidate the handles. */
  async stop(): Promise<void> {
    const wasRunning = (await sambaPid(this.#node)) !== null;
    await stopSamba(this.#node);
    if (wasRunning) this.#hold(await exportRecords(this.#node).catch((error) => this.#giveUp(error)));
  }

  /** Returns the records and forgets them. */
  take(): SambaRecords | null {
    const held = this.#held;
    this.#held = null;
    return held !== null && performance.now() < held.until ? held.records : null;
  }

  expectMove(): void {
    if (this.member)
      this.#announced = { hosts: virtualIpHolders(this.member), until: performance.now() + lifetimeMs };
  }

  /** Holds the records of the gateway on `source` in place of any others. */
  async inherit(source: Handle | null, signal: AbortSignal): Promise<void> {
    if (source === this.#node.handle) return;
    this.#hold(null);
    const { member } = this;
    const host = member && namedMembers(member).find(({ handle, alive }) => handle === source && alive);
    const announced = performance.now() < this.#announced.until ? this.#announced.hosts : [];
    // A failed host loses the virtual IP before it counts as offline, and the clients must not wait for its answer.
    if (!member || !host || (followsAddress(member) && !announced.includes(host.id))) return;
    await readFrom(member, host.id, "takeSmbRecords", { deadlineMs, signal })
      .then((reply) => this.#hold(smbEndpoints.takeSmbRecords.reply.parse(reply).records))
      .catch((error) => this.#giveUp(error));
  }

  /** The files that are open for writing, and whose handles a planned move or restart may end. */
  async endangeredFiles(action: "move" | "restart", signal: AbortSignal): Promise<OpenFile[]> {
    const node = this.#node;
    const locks = await sambaLocks(node);
    if (writtenFilesIn(locks).length === 0) return [];
    const formats =
      action === "restart"
        ? [await installedFormat(node)]
        : await (this.member ? successorFormats(this.member, signal) : []);
    const running = await runningFormat(node);
    // Without a successor, the records do not survive the reboot of their host.
    const canCarry = running !== null && formats.length > 0 && formats.every((format) => format === running);
    const shares = (await readStored(node))?.shares ?? [];
    return writtenFilesIn(locks, (file) => canCarry && survivesHandover(file, shares));
  }

  #hold(records: SambaRecords | null): void {
    this.#held = records && { records, until: performance.now() + lifetimeMs };
  }

  #giveUp(error: unknown): null {
    this.#node.log.warn({ error: messageOf(error) }, "the next SMB gateway starts without the open files");
    return null;
  }
}

function followsAddress({ deps, document }: MemberContext): boolean {
  return isFollowing(deps.cephNode.kinds, "smb", document.view().services);
}

/** The formats that the possible successors can read. */
function successorFormats(member: MemberContext, signal: AbortSignal): Promise<(string | null)[]> {
  const formatOf = async ({ id }: { readonly id: PeerId }): Promise<string | null> => {
    // Any error: a member that does not answer may be unable to read the records.
    const reply = await readFrom(member, id, "smbRecordFormat", { deadlineMs, signal }).catch(() => null);
    return smbEndpoints.smbRecordFormat.reply.safeParse(reply).data?.format ?? null;
  };
  const candidates = followsAddress(member) ? virtualIpCandidates(member) : [];
  return Promise.all(candidates.filter(({ id }) => id !== member.self).map(formatOf));
}

/**
 * The host whose records a deployment on `self` may use; null if another gateway may have served since.
 * @param wasHere whether `self` has a gateway already, or has begun this deployment before
 */
export function recordSource(
  self: Handle,
  predecessors: readonly Handle[],
  entries: readonly Entry[],
  wasHere: boolean,
): Handle | null {
  const [source = self, ...others] = predecessors;
  if (others.length > 0 || (wasHere && source !== self)) return null;
  // The predecessors never include `self`, although an unconfirmed deployment may have served here.
  const last = entries
    .flatMap(({ kind, state, body }) =>
      kind === kinds.daemon && state !== "open" ? daemonBody.parse(body) : [],
    )
    .findLast(({ type }) => type === "smb");
  return last?.handle === source ? source : null;
}
