import { resolve } from "node:path";
import type { Job } from "#api/contract/jobs.ts";
import { type CliCommand, command } from "#cli/command.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { newsText } from "#features/lifecycle/releases/news-text.ts";
import { requireDebianPackage } from "#features/lifecycle/releases/other-installations.ts";
import { shortBuild } from "#version/build-text.ts";
import type { RolloutPlan, RolloutReport, RolloutStart } from "./contract.ts";
import { followRollout } from "./follow.ts";
import { planText, statusText, summaryText } from "./status-text.ts";

const ifNeededOption = ["--if-needed", "reboot only the hosts whose operating system requires it"] as const;
const systemUpdatesOption = [
  "--system-updates",
  "install the updates of each host's operating system with apt, before any reboot of that host",
] as const;
const yesOption = [
  "--yes",
  "accept that the storage is unavailable while a host or a disk restarts",
] as const;
const dryRunOption = [
  "--dry-run",
  "show the steps and what they would interrupt, without changing anything",
] as const;
const cancelOption = [
  "--cancel",
  "stop after the step that has begun, or dismiss a failure. The warning about an unfinished update remains",
] as const;

export const commands: CliCommand[] = [
  command(
    "update run",
    "Install the next release on one member at a time, and then restart the gateways and Ceph's daemons. The update stops at the first program that does not work. A new series of Ceph or etcd stays pending until `cluster upgrade run`",
  )
    .option(
      "--package <file>",
      "install this Debian package, which you have built, instead of a signed release",
    )
    .option("--reboot", "afterwards reboot the hosts, one at a time")
    .option(...ifNeededOption)
    .option(...systemUpdatesOption)
    .option(...yesOption)
    .option(...dryRunOption)
    .option(...cancelOption)
    .option("--undo", "return all members to the package that they had before an unfinished update")
    .run(async (session, options) => {
      const { client } = session;
      const others = [
        options.package,
        options.reboot,
        options.ifNeeded,
        options.systemUpdates,
        options.dryRun,
        options.cancel,
      ];
      if (options.undo && others.some(Boolean))
        throw new MicrocephError("USAGE", "--undo cannot be combined with other options");
      if (options.cancel) return cancel(session, options);
      await requireDebianPackage(session);
      if (options.undo) return follow(session, client.undoUpdate(), { isUndo: true });
      const reboot = options.ifNeeded ? "if-needed" : options.reboot ? "always" : "never";
      const system_updates = options.systemUpdates ?? false;
      if (options.dryRun) {
        return showPlan(
          session,
          client.planRollout({
            update: "true",
            reboot,
            system_updates: `${system_updates}`,
            ...(options.package !== undefined && { path: resolve(options.package) }),
          }),
          updatePlanText,
        );
      }
      const request = { reboot, system_updates, accept_downtime: options.yes } as const;
      return follow(
        session,
        options.package === undefined
          ? client.runUpdate(request)
          : client.rollOutPackage({ ...request, path: resolve(options.package) }),
      );
    }),

  command("update status", "Show the progress or the result of the newest update or reboot of the cluster")
    .option("--watch", "show the status again every two seconds, until you press Ctrl-C")
    .run(({ client, print, show }, { watch }) =>
      show(watch, () => print(client.rolloutStatus({}), statusText)),
    ),

  command(
    "cluster reboot",
    "Reboot the hosts one at a time. Each host first hands its services over, and the next host waits until the cluster has recovered",
  )
    .argument("[node]", "the only node to reboot (default: all nodes)")
    .option(...ifNeededOption)
    .option(...systemUpdatesOption)
    .option(...yesOption)
    .option(...dryRunOption)
    .option(...cancelOption)
    .run(async (session, node, options) => {
      const { client } = session;
      if (options.cancel) return cancel(session, options);
      const { ifNeeded = false, systemUpdates = false, yes } = options;
      const reboot = ifNeeded ? "if-needed" : "always";
      if (options.dryRun)
        return showPlan(session, client.planRollout({ node, reboot, system_updates: `${systemUpdates}` }));
      return follow(
        session,
        client.rebootCluster({
          node,
          if_needed: ifNeeded,
          system_updates: systemUpdates,
          accept_downtime: yes,
        }),
      );
    }),
];

function updatePlanText(plan: RolloutPlan): string {
  const heading =
    plan.build === undefined
      ? "The cluster knows of no update. If `microceph update check` finds one, the update takes these steps:\n"
      : `${newsText(plan.build)}The update to ${shortBuild(plan.build)} takes these steps:\n`;
  return heading + planText(plan);
}

async function showPlan(
  { print }: Session,
  answer: Promise<RolloutPlan>,
  text: typeof planText = planText,
): Promise<void> {
  const plan = await answer;
  await print(plan, text);
  if (plan.refusal !== null) throw new MicrocephError("ROLLOUT_REFUSED", plan.refusal);
}

async function cancel(
  { client, printResult }: Session,
  { dryRun }: { readonly dryRun?: boolean | undefined },
): Promise<void> {
  if (dryRun) throw new MicrocephError("USAGE", "--cancel cannot be combined with --dry-run");
  const { rollout: newest } = await client.rolloutStatus({ local: "true" });
  await printResult(client.cancelRollout(), ({ rollout }) => {
    return rollout === newest?.id && newest.state === "failed"
      ? "Dismissed the failure. If an update is unfinished, `microceph status` reports it until you finish or undo it.\n"
      : "No further step begins. The current step runs to its end. To follow it, run: microceph update status\n";
  });
}

/** @param known what the report lacks after this member has returned to an earlier version */
async function follow(
  session: Session,
  job: Promise<Job<RolloutStart>>,
  known: Pick<RolloutReport, "isUndo"> = {},
): Promise<void> {
  const { finish, print, tell, format } = session;
  const { rollout, build } = (await finish(await job)).result;
  if (rollout === null) return print({ rollout: null }, () => "");
  if (format === "table" && build !== null) tell(build, newsText);
  if (format === "table")
    tell(
      null,
      () => "The cluster takes the steps by itself, even if this command ends or this host reboots.\n",
    );
  const report = { ...(await followRollout(session, rollout)), ...known };
  if (report.state === "succeeded" || format !== "table")
    await print({ rollout: report }, ({ rollout }) => summaryText(rollout));
  if (report.state === "cancelled")
    throw new MicrocephError("CANCELLED", summaryText(report).split("\n")[0] ?? "", {
      hint: "To see which hosts were changed before that, run `microceph update status`.",
    });
  if (report.state !== "succeeded")
    throw new MicrocephError("ROLLOUT_FAILED", summaryText(report).split("\n")[0] ?? "", {
      data: { logLines: report.logLines },
    });
}
