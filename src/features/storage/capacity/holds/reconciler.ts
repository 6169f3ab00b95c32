import { leavingOsds } from "#control/crush/crush-facts.ts";
import { flagTargets } from "#ids/ceph-name.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import { inMaintenance } from "#node/member/maintained-osds.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { HoldKeeper } from "./keeper.ts";
import { emptyEntry, emptyOsds, mayHold } from "./records.ts";

const deadlineMs = 10_000;
/** While Ceph's state stays the same, only the usage changes, which is slow. */
const recheckMs = 30_000;

/** The leader keeps the holds. Without a leader, every member ends those that are no longer safe. */
export const keepHolds: ReconcilerFactory = (member) => {
  const { cephView, deps, quorum } = member;
  const leader = (): string | null => (quorum.report().ok ? quorum.report().holder : null);
  const keeper = new HoldKeeper({
    ceph: { run: (...args) => commandsOf(member).run(...args) },
    placement: deps.cephNode.placement,
    hasManager: async (call) => {
      const { available, activeName } = await commandsOf(member).mgrStat(call);
      return available && !namedMembers(member).some(({ handle, alive }) => handle === activeName && !alive);
    },
    steadyNow: () => deps.steadyNow(),
    isInCharge: () => leader() === member.self,
    osds: () => {
      const { members, osds } = inMaintenance(member);
      return {
        hung: hungOsds(member),
        leaving: leavingOsds(member.document.view().removals),
        // A maintenance flags the host's bucket, unless Ceph would misread the host's name.
        maintained: members.every(({ handle }) => flagTargets(handle, []).length > 0) ? [] : osds,
        empty: emptyOsds(member),
      };
    },
    forgetEmpty: (osd) => emptyEntry.remove(member.document, String(osd)),
    report: (osd, message) => {
      deps.log.info({ osd }, message);
      cephView.refresh();
    },
  });
  let checked = { state: "", until: 0 };
  const run = async (signal: AbortSignal): Promise<void> => {
    const holder = leader();
    const isOsdDown = holder !== null && cephView.maps.osds.some(({ up }) => !up);
    if (!cephView.answers || (holder !== null && holder !== member.self) || !mayHold(member)) return;
    const state = `${holder} ${cephView.stamp} ${emptyOsds(member)}`;
    if (state === checked.state && deps.steadyNow() < checked.until) return;
    const holds = await keeper.reconcile(isOsdDown, { deadlineMs, signal });
    const isIdle = !isOsdDown && holds.in.length + holds.empty.length === 0;
    checked = { state, until: isIdle ? Infinity : deps.steadyNow() + recheckMs };
  };
  return [
    { triggers: ["document"], failureMessage: "could not check whether moving data would fill an OSD", run },
  ];
};
