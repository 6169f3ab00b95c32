import { type CliCommand, command } from "#cli/command.ts";
import { adviceText } from "./advice-text.ts";

export const commands: CliCommand[] = [
  command("advise", "Recommend how to use the members' disks, and show what limits the cluster").run(
    ({ client, print }) => print(client.advice(), adviceText),
  ),
];
