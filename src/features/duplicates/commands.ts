import { type CliCommand, command } from "../../cli/command.ts";

export const commands: CliCommand[] = [
  command("cluster unblock", "Let this machine replace the member that it is a clone of")
    .option("--yes-i-really-mean-it", "confirm that the other machine is powered off and will not return")
    .run(({ client, print }, { yesIReallyMeanIt }) =>
      print(client.unblock({ confirm: yesIReallyMeanIt }), ({ unblocked }) =>
        unblocked ? "This machine is starting as the member.\n" : "This machine is not blocked.\n",
      ),
    ),
];
