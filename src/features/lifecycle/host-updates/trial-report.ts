import { hostTaskDirectory } from "#node/installation/package-trial.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { runningBuild } from "#version/build.ts";
import { type LocalHost, localHost } from "./local-host.ts";
import { readTask, writeReport } from "./task-files.ts";
import { taskState } from "./task-state.ts";

export function reachesPeer({
  self,
  journal,
  presence,
}: Pick<MemberContext, "self" | "journal" | "presence">): boolean {
  return [...journal.members().keys()].some((peer) => peer !== self && presence.stateOf(peer) === "alive");
}

/** Why this daemon does not work as a member; empty if it does. */
function daemonProblem(member: MemberContext, hadPeers: boolean): string {
  const { self, quorum, voter } = member;
  if (hadPeers && !reachesPeer(member)) return "it reaches no other member";
  if (member.voters().includes(self) && (!voter.votes || quorum.ownSilent)) return "its etcd does not vote";
  return quorum.report().ok ? "" : "it finds no quorum";
}

/**
 * While a task runs, reports to its script whether this daemon works, and starts the script's unit again if somebody
 * has stopped it.
 */
export function taskReconciler(
  member: MemberContext,
  host: LocalHost = localHost(member.options.settings),
): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not check the update of this host",
    run: async () => {
      if (host.installation !== "deb") return;
      const directory = hostTaskDirectory(member.options.settings.stateDir);
      const task = await readTask(directory);
      if (task === null || task.action === "reboot") return;
      if ((await taskState(directory, task, host.bootId)).state !== "running") return;
      await writeReport(directory, runningBuild ?? "unknown", daemonProblem(member, task.hadPeers));
      await host.runScript("start", directory);
    },
  };
}
