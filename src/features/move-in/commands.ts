import { resolve } from "node:path";
import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";

interface MoveOptions {
  readonly from: string;
  readonly back?: true;
  readonly bypassSafetyChecks?: true;
}

/** `microceph cluster move-in` */
export function addMoveInCommand(cluster: Command, io: CliIo): void {
  cluster
    .command("move-in")
    .description("Run a daemon of an adopted MicroCeph on this member, with its data in place")
    .argument("[daemon]", "osd.1, mon.n1 …; without one, only show the plan")
    .option("--from <folder>", "MicroCeph's state on this host", "/var/snap/microceph")
    .option("--back", "give the daemon back to MicroCeph; possible until `cluster take-over`")
    .option("--bypass-safety-checks", "stop it although clients must wait meanwhile")
    .action(async (daemon: string | undefined, options: MoveOptions, command: Command) => {
      const session = new Session(io, command);
      const from = resolve(options.from);
      if (daemon === undefined) {
        if (options.back) throw new MicrocephError("USAGE", "--back needs a daemon");
        return session.print(await session.client.planMoveIn({ from }), (plan) => ({
          header: ["DAEMON", "OWNER", "NEXT"],
          rows: plan.map(({ daemon: name, owner, obstacle }) => [
            name,
            owner,
            obstacle ?? (owner === "mesh" ? "" : `microceph cluster move-in ${name}`),
          ]),
        }));
      }
      const request = { from, daemon, back: options.back, bypass_safety_checks: options.bypassSafetyChecks };
      const { result } = await session.finish(await session.client.moveIn(request));
      await session.print(result as { daemon: string; next: string | null }, (done) =>
        done.next === null
          ? `${done.daemon} runs here.\n`
          : `${done.daemon} is MicroCeph's again. Start it now: ${done.next}\n`,
      );
    });
}
