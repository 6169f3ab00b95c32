import { namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import { clearNoout } from "./noout.ts";
import { leaveShutdown, recordReturn, shutdownRecords } from "./records.ts";

/** After Ceph has answered for this long, a host or an OSD that has not returned counts as failed, and Ceph heals. */
export const returnTimeoutMinutes = 30;

export interface AbsentMember {
  readonly handle: string;
  readonly returned: boolean;
  readonly alive: boolean;
  readonly osdsUp: boolean;
}

/** The members for which the shutdown is over. A running member that is still shut down is never among them. */
export function returnedMembers(members: readonly AbsentMember[], cephAnsweredMs: number): string[] {
  const isOverdue = cephAnsweredMs >= returnTimeoutMinutes * 60_000;
  return members
    .filter(({ returned, alive, osdsUp }) => (alive ? returned && (osdsUp || isOverdue) : isOverdue))
    .map(({ handle }) => handle);
}

/** Ends a shutdown after the hosts have started again. Every member does this, so the order of their start is free. */
export class MemberReturn {
  #answeringSince: number | null = null;

  /** Call this only while the member itself is not shutting down. */
  async reconcile(
    cluster: KnowsMembers & WritesDocument & Pick<MemberContext, "cephView" | "deps">,
    signal: AbortSignal,
  ): Promise<void> {
    const { document, cephView, deps } = cluster;
    recordReturn(document, cluster.handle);
    const records = shutdownRecords(document);
    if (!cephView.answers || records.size === 0) this.#answeringSince = null;
    if (!cephView.answers) return;
    if (records.size > 0) {
      this.#answeringSince ??= deps.steadyNow();
      const members = namedMembers(cluster);
      const absent = [...records].map(([handle, { returned }]): AbsentMember => {
        const member = members.find((one) => one.handle === handle);
        const osds = member === undefined ? [] : osdsOf(cluster, member.id);
        const osdsUp = osds.every(({ osd }) => cephView.osds?.get(osd)?.up === true);
        return { handle, returned, alive: member?.alive ?? false, osdsUp };
      });
      for (const handle of returnedMembers(absent, deps.steadyNow() - this.#answeringSince)) {
        leaveShutdown(document, handle);
      }
    }
    if (shutdownRecords(document).size === 0) await clearNoout(cluster, signal);
  }

  reset(): void {
    this.#answeringSince = null;
  }
}
