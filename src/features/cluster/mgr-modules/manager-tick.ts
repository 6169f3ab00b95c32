import { z } from "zod";
import { longTickMs, longTickPrefix, managerWithLongTick } from "#ceph/command/manager-report.ts";
import { query } from "#ceph/command/schemas.ts";
import { useRestTimers } from "#ceph/daemons/rest-timers.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { pathsOf } from "#node/runtime-of.ts";

const option = "mgr_tick_period";
const tickSchema = z.object({ [option]: z.coerce.number() });
/** The number of members that restore the tick of a lost member's manager. */
const restorers = 2;

/**
 * Lengthens the active manager's tick while the cluster rests, because each tick makes all monitors write. The
 * manager's own host does so, and needs neither a leader nor a quorum to restore the default.
 */
export function lengthenTickAtRest(member: MemberContext): Reconciler {
  const { cephView, deps, handle, journal } = member;
  /** When the last long tick of this node's manager has passed; null once its key is known to be removed. */
  let longUntil: number | null = Infinity;
  const mayLengthen = (): boolean => {
    if (cephView.restingManager !== handle || cephView.health?.checks.length !== 0) return false;
    const members = namedMembers(member);
    // Only another member can restore the tick if this microcephd is lost.
    if (members.length < 2 || members.some(({ alive }) => !alive)) return false;
    return hungOsds(member).length === 0 && !journal.entries().some(({ state }) => state === "open");
  };
  const run = async (signal: AbortSignal): Promise<void> => {
    const ceph = deps.cephNode.commands;
    if (ceph === null) return;
    const isDesired = mayLengthen();
    if (!isDesired && longUntil === null) return;
    const key = `${longTickPrefix}${handle}`;
    const call = { deadlineMs: longTickMs / 2, signal };
    const beforeSet = async (): Promise<unknown> => {
      // The manager sends one beacon in each tick, and the monitors replace it after this grace period.
      const grace = (await ceph.configDump(call)).filter(({ name }) => name === "mon_mgr_beacon_grace");
      if (grace.some(({ value }) => Number(value) * 1000 < 3 * longTickMs))
        throw new MicrocephError("NOT_READY", "mon_mgr_beacon_grace is too short for a longer tick");
      longUntil = Infinity;
      return ceph.run(["config-key", "set", key, "1"], call);
    };
    const timers = { options: [option], seconds: longTickMs / 1000, beforeSet };
    if (await useRestTimers(pathsOf(member).adminSocket("mgr", handle), timers, isDesired))
      longUntil = Infinity;
    else if (longUntil === Infinity) longUntil = deps.steadyNow() + longTickMs;
    else if (longUntil !== null && deps.steadyNow() > longUntil && !cephView.silent) {
      await ceph.run(["config-key", "rm", key], call);
      longUntil = null;
    }
  };
  const failureMessage = "could not adjust the tick of Ceph's manager";
  return { triggers: ["journal", "document", "ceph", "presence"], failureMessage, level: "debug", run };
}

/** Restores the tick of a manager whose host's microcephd is lost. It needs no leader, and no monitor on this node. */
export function restoreTickOfLostMember(member: MemberContext): Reconciler {
  /** The members that were lost during the last successful run. */
  let handled = "";
  const run = async (signal: AbortSignal): Promise<void> => {
    const ceph = member.deps.cephNode.commands;
    if (ceph === null) return;
    const members = namedMembers(member);
    const lost = members.flatMap(({ handle, alive }): string[] => (alive ? [] : [handle]));
    const rank = members.filter(({ alive }) => alive).findIndex(({ id }) => id === member.self);
    if (lost.length > 0 && lost.join() !== handled && rank < restorers) {
      const call = { deadlineMs: longTickMs, signal };
      const manager = await managerWithLongTick(ceph, call);
      if (manager !== null && lost.includes(manager)) {
        const config = ["tell", `mgr.${manager}`, "config"];
        const tick = await query(ceph, [...config, "get", option], tickSchema, call);
        // Any other value is the default or the owner's.
        if (tick[option] * 1000 === longTickMs) await ceph.run([...config, "unset", option], call);
      }
    }
    handled = lost.join();
  };
  const failureMessage = "could not restore the tick of a lost member's manager";
  return { triggers: ["ceph", "presence"], failureMessage, level: "debug", run };
}
