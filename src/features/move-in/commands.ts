import { resolve } from "node:path";
import { type CliCommand, command } from "../../cli/command.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";

export const commands: CliCommand[] = [
  command("cluster move-in", "Run a daemon of an adopted MicroCeph on this member, with its data in place")
    .argument("[daemon]", "osd.1, mon.n1 …; without one, only show the plan")
    .preset("--from <folder>", "MicroCeph's state on this host", String, "/var/snap/microceph")
    .option("--back", "give the daemon back to MicroCeph; possible until `cluster take-over`")
    .option("--bypass-safety-checks", "stop it although clients must wait meanwhile")
    .run(async ({ client, print, printResult }, daemon, options) => {
      const from = resolve(options.from);
      if (daemon === undefined) {
        if (options.back) throw new MicrocephError("USAGE", "--back needs a daemon");
        return print(client.planMoveIn({ from }), (plan) => ({
          header: ["DAEMON", "OWNER", "NEXT"],
          rows: plan.map(({ daemon: name, owner, obstacle }) => [
            name,
            owner,
            obstacle ?? (owner === "mesh" ? "" : `microceph cluster move-in ${name}`),
          ]),
        }));
      }
      const request = { from, daemon, back: options.back, bypass_safety_checks: options.bypassSafetyChecks };
      await printResult<{ daemon: string; next: string | null }>(client.moveIn(request), (done) =>
        done.next === null
          ? `${done.daemon} runs here.\n`
          : `${done.daemon} is MicroCeph's again. Start it now: ${done.next}\n`,
      );
    }),
];
