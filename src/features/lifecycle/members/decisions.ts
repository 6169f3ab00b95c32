import { kinds } from "#control/decisions.ts";
import { done } from "#control/engine/done.ts";
import { unlessGuest } from "#control/monitors/origin.ts";
import { rekeyExecutor } from "#control/monitors/rekey.ts";
import type { Decisions } from "#node/member/member-context.ts";
import { removeKind } from "#state/journal/members.ts";
import { departuresOf } from "./departures.ts";
import { lateBootstrapKind, lateBootstrapPlanner } from "./formed-cluster.ts";
import { removeKernelKeys } from "./kernel-keys.ts";
import { revocationPlanner } from "./revocation-planner.ts";

/** Members that leave are removed, and the keys that they knew replaced. */
export const memberDecisions: Decisions = (member, leader) => {
  const { planner, executor } = departuresOf(member, {
    ...leader,
    removeKernelKeys: (departing, signal) => removeKernelKeys(member, departing, signal),
  });
  return {
    planners: {
      departures: planner,
      revocations: unlessGuest(member.journal, revocationPlanner(member)),
      lateBootstrap: lateBootstrapPlanner(member),
    },
    executors: (deps, { ceph }) => ({
      [removeKind]: executor,
      [lateBootstrapKind]: async ({ reason }) => done(reason),
      [kinds.rekey]: rekeyExecutor({ ...deps, ceph }),
    }),
  };
};
