import { rotateLogs, rotateUnitLogs } from "#ceph/daemons/rotate-logs.ts";
import { limitHunting } from "#control/monitors/first-settings.ts";
import { isGuest } from "#control/monitors/origin.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { clientOptionsOf } from "./client-options.ts";

/** What the document says to clients on this host is in its ceph.conf. */
export const clientOptionsReconciler: ReconcilerFactory = ({ deps, document, handle }) => [
  {
    triggers: ["document"],
    failureMessage: "the client options could not be written to ceph.conf",
    run: async () => {
      const { cephNode, log } = deps;
      const changed = await cephNode.applyClientOptions(clientOptionsOf(document.view().settings, handle));
      if (changed) log.info("updated the client options in ceph.conf");
    },
  },
];

const mostLogBytes = 128 * 2 ** 20;
const mostUnitLogBytes = 16 * 2 ** 20;

/** Ceph's own logrotate file knows only /var/log/ceph. */
export const limitLogs: ReconcilerFactory = ({ deps: { cephNode } }) => [
  {
    triggers: [],
    failureMessage: "Ceph's logs could not be rotated",
    run: async () => {
      if (cephNode.access === null) return;
      await rotateLogs(cephNode.deps.paths.logs, mostLogBytes);
      await rotateUnitLogs(cephNode.deps.paths.supervisors, mostUnitLogBytes);
    },
  },
];

const mostTries = 5;

/** Earlier releases set the ping timeout without its limit on hunting. Each voter looks once after its start. */
export const mendSettings: ReconcilerFactory = (member) => {
  let triesLeft = mostTries;
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephNode, log } = member.deps;
    if (triesLeft === 0 || !member.voter.votes || !member.cephView.answers) return;
    if (cephNode.commands === null || isGuest(member.journal.entries())) return;
    triesLeft -= 1;
    if (await limitHunting(cephNode.commands, signal)) log.info("set mon_client_hunt_interval_max_multiple");
    triesLeft = 0;
  };
  return [
    {
      triggers: [],
      failureMessage: "could not set Ceph's option mon_client_hunt_interval_max_multiple",
      run,
    },
  ];
};
