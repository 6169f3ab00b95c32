import { type CliCommand, command } from "#cli/command.ts";
import { warningLines } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ShutdownPlan, ShutdownReport } from "./contract.ts";

export const commands: CliCommand[] = [
  command(
    "cluster shutdown",
    "Stop the gateways and Ceph on all members in a safe order, and power the hosts off",
  )
    .option("--yes", "confirm the shutdown")
    .option("--dry-run", "show the members and clients that the shutdown would affect")
    .option(
      "--keep-power",
      "stop Ceph, but leave the hosts running; unmount any CephFS file systems before you use this option",
    )
    .option("--cancel", "start Ceph again on members that are still running")
    .option("--continue", "continue a cluster shutdown on this member (used internally by the systemd unit)")
    .option(
      "--leave",
      "move this member's services to other members and stop its daemons, because only this host shuts down (used internally by the systemd unit)",
    )
    .run(async ({ client, finish, print, tell }, options) => {
      const { yes, dryRun, keepPower = false, cancel } = options;
      if ([yes || dryRun || keepPower, cancel, options.continue, options.leave].filter(Boolean).length > 1) {
        throw new MicrocephError(
          "USAGE",
          "--cancel, --continue and --leave cannot be combined with other options",
        );
      }
      if (options.continue) return void (await finish(await client.shutdownStep({ step: "stop" })));
      if (options.leave) return void (await finish(await client.shutdownStep({ step: "leave" })));
      if (cancel) {
        await finish(await client.cancelShutdown());
        return print({}, () => "Ceph is starting on all running members. Check it with: microceph status\n");
      }
      if (dryRun || !yes) {
        await print(client.planShutdown(), (plan) => planText(plan, keepPower));
        if (dryRun) return;
        throw new MicrocephError(
          "CONSENT_NEEDED",
          "A shutdown makes all storage unavailable, so it needs --yes",
          {
            hint: "Stop or unmount the clients on other machines, then run the command again with --yes.",
          },
        );
      }
      const { result: report } = await finish(await client.shutDownCluster({ keep_power: keepPower }));
      tell(report.warnings, warningLines);
      await print(report, reportText);
    }),
];

/** A line that names a list, or nothing if the list is empty. */
function line(text: string, names: readonly string[]): string {
  return names.length === 0 ? "" : `${text} ${names.join(", ")}.\n`;
}

function planText({ members, unreachable, clients }: ShutdownPlan, keepPower: boolean): string {
  return (
    line(keepPower ? "Ceph would stop on" : "These members would shut down:", members) +
    line("These members are unreachable, and would keep running:", unreachable) +
    line("These clients are connected and would lose access:", clients)
  );
}

function reportText({ powering_off, stopped }: ShutdownReport): string {
  return `${line("These members are stopping Ceph and will then power off:", powering_off)}${line(
    "Ceph has stopped on these members, which you can now power off:",
    stopped,
  )}To start the cluster, power the members on in any order.\n`;
}
