import { type CliCommand, command } from "#cli/command.ts";

export const commands: CliCommand[] = [
  command("log", "Show or set the log level of microcephd on this node"),

  command("log set-level", "Set the daemon's log level; the level persists across restarts")
    .argument("<level>", "0 to 6, or panic, fatal, error, warning, info, debug, trace")
    .run(({ client, print }, level) => print(client.setLogLevel({ level }), () => "")),

  command("log get-level", "Show the daemon's log level: 0 (panic) to 6 (trace)").run(({ client, print }) =>
    print(client.logLevel(), ({ level }) => `${level}\n`),
  ),
];
