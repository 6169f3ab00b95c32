import { resolve } from "node:path";
import { type CliCommand, command } from "#cli/command.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

export const commands: CliCommand[] = [
  command(
    "cluster move-in",
    "Move a Ceph daemon from the MicroCeph snap on this host to MicroCeph Mesh, keeping its data in place",
  )
    .argument("[daemon]", "daemon to move, such as osd.1 or mon.n1; omit it to show the plan")
    .preset(
      "--from <dir>",
      "state directory of the MicroCeph snap on this host",
      String,
      "/var/snap/microceph",
    )
    .option("--back", "move the daemon back to the MicroCeph snap; possible until `cluster take-over`")
    .option("--force", "stop the daemon even if that blocks the clients' reads and writes during the move")
    .run(async ({ client, print, printResult }, daemon, options) => {
      const from = resolve(options.from);
      if (daemon === undefined) {
        if (options.back) throw new MicrocephError("USAGE", "--back requires a daemon name");
        return print(client.planMoveIn({ from }), (plan) => ({
          header: ["DAEMON", "OWNER", "NEXT"],
          rows: plan.map(({ daemon: name, owner, obstacle }) => [
            name,
            owner,
            obstacle ?? (owner === "mesh" ? "" : `microceph cluster move-in ${name}`),
          ]),
        }));
      }
      const request = { from, daemon, back: options.back, bypass_safety_checks: options.force };
      await printResult(client.moveIn(request), (done) =>
        done.next === null
          ? `${done.daemon} now runs on this member.\n`
          : `Moved ${done.daemon} back to the MicroCeph snap. Start it now: ${done.next}\n`,
      );
    }),
];
