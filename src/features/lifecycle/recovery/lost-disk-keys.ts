import { purgedOsds } from "#control/purged-osds.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { osdName, run, say } from "#health/text.ts";
import { namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { Poller } from "#node/poller.ts";
import { commandsOf, daemonDepsOf } from "#node/runtime-of.ts";
import { DiskKeyCheck } from "./disk-key-check.ts";

/** The document has one such setting for each OSD that no stored key opens. The OSD's UUID follows the lostKeyPrefix. */
export const lostKeyPrefix = "lost-disk-key.";
const callTimeoutMs = 15_000;

type Node = Pick<NodeContext, "cluster" | "diskTurns" | "events" | "log">;
type Member = Pick<MemberContext, "deps" | "document" | "journal">;

/** Runs `DiskKeyCheck` at intervals, when Ceph's maps change, and after a job that may have created a key. */
export class DiskKeyWatch extends Poller implements Resident {
  protected readonly everyMs = 10_000;
  readonly #node: Node;
  #current: { readonly member: Member; readonly check: DiskKeyCheck } | null = null;
  #unsubscribe: (() => void) | null = null;
  #checksAll = false;
  #seenChanges = 0;

  constructor(node: Node) {
    super();
    this.#node = node;
  }

  async follow(): Promise<void> {
    if (this.#unsubscribe !== null) return;
    this.start();
    this.#unsubscribe = this.#node.events.on((event) => {
      if (event.type !== "job.changed" || event.data.state === "running") return;
      if (!event.data.kind.startsWith("disk.")) return;
      this.#checksAll = true;
      void this.pollNow();
    });
  }

  override async stop(): Promise<void> {
    this.#unsubscribe?.();
    // A check can wait for a hung disk, and is safe to abandon at any step.
    void super.stop();
  }

  checkOf(member: Member): DiskKeyCheck {
    if (this.#current?.member === member) return this.#current.check;
    const { deps, document, journal } = member;
    const check = new DiskKeyCheck({
      daemons: daemonDepsOf({ deps }),
      diskTurns: this.#node.diskTurns,
      isInUse: async (uuid) => {
        const { osds } = await commandsOf(member).osdDump({ deadlineMs: callTimeoutMs });
        return osds.some((osd) => osd.uuid === uuid) && !purgedOsds(journal.entries()).has(uuid);
      },
      record: (uuid, isLost) => {
        const name = `${lostKeyPrefix}${uuid}`;
        const isRecorded = name in document.view().settings;
        if (isRecorded !== isLost) document.setSetting(name, isLost ? "true" : null);
      },
      log: deps.log,
      now: deps.steadyNow,
    });
    this.#current = { member, check };
    return check;
  }

  protected async poll(): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null || cluster.cephView.silent) return;
    const check = this.checkOf(cluster);
    // A monitor's host that restarts, or a rebuild, changes the maps.
    if (cluster.cephChanges !== this.#seenChanges) check.hurry();
    this.#seenChanges = cluster.cephChanges;
    const mode = this.#checksAll ? "all" : "due";
    this.#checksAll = false;
    await check
      .run(mode)
      .catch((error: unknown) => log.warn({ error: messageOf(error) }, "could not list this node's OSDs"));
  }
}

const keyLost = defineCondition<{ osd: number; host: string }>({
  code: "DISK_KEY_LOST",
  severity: "error",
  healthCheck: "an encrypted OSD will stay locked after its next restart",
  problem: ({ osd, host }) =>
    say`The {monitors have|cluster has} no key that opens the encrypted ${osdName(osd)} on ${host}, so the {OSD|disk}'s data will be unreadable forever once ${host} restarts`,
  advice: ({ osd, host }) =>
    say`Replace ${osdName(osd)} before ${host} restarts. If several {OSDs|disks} are affected, replace one at a time. On ${host}, ${run("replaceDisk", { osd, encrypt: true })}`,
});

export function lostKeyText(osd: number, host: string): string {
  return keyLost.raise({ osd, host }).text;
}

/** The fault ends when a key opens the OSD again, or when the OSD is removed or replaced, which changes its UUID. */
export function diskKeyConditions({ cluster }: Pick<NodeContext, "cluster">): Condition[] {
  if (cluster === null) return [];
  const { settings } = cluster.document.view();
  if (!Object.keys(settings).some((name) => name.startsWith(lostKeyPrefix))) return [];
  return namedMembers(cluster).flatMap(({ id, name }) =>
    osdsOf(cluster, id)
      .filter(({ uuid }) => `${lostKeyPrefix}${uuid}` in settings)
      .map(({ osd }) => keyLost.raise({ osd, host: name })),
  );
}
