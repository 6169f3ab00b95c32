import { type CliCommand, command } from "#cli/command.ts";

export const commands: CliCommand[] = [
  command("cluster unblock", "Unblock this clone of a member, so that it replaces the original machine")
    .option("--yes-i-really-mean-it", "confirm that the original machine is powered off and will not return")
    .run(({ client, print }, { yesIReallyMeanIt }) =>
      print(client.unblock({ confirm: yesIReallyMeanIt }), ({ unblocked }) =>
        unblocked
          ? "This machine is unblocked, and is starting in place of the original machine.\n"
          : "This machine is not blocked.\n",
      ),
    ),
];
