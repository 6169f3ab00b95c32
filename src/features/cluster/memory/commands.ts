import { type CliCommand, command } from "#cli/command.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { byteSize } from "#ids/byte-size.ts";
import { memoryText } from "./memory-text.ts";

const targetOption = ["--target <node>", "node whose budget is changed (default: this node)"] as const;

export const commands: CliCommand[] = [
  command("memory", "Show or set how much memory Ceph uses on each node"),

  command(
    "memory [show]",
    "Show each node's memory budget, and how much memory each daemon is allowed to use",
  ).run(({ client, print, paint }) => print(client.memory(), (nodes) => memoryText(nodes, paint))),

  command(
    "memory set",
    "Limit Ceph's memory on a node, and leave the rest of the node's RAM to other programs",
  )
    .argument("<size>", "memory for Ceph and microcephd together, for example 6G")
    .option(...targetOption)
    .run(({ client, print, paint }, size) =>
      print(client.setMemoryBudget({ bytes: parseBudget(size) }), (node) => memoryText([node], paint)),
    ),

  command("memory reset", "Return a node to the automatic memory budget, which depends on the node's RAM")
    .option(...targetOption)
    .run(({ client, print, paint }) =>
      print(client.resetMemoryBudget(), (node) => memoryText([node], paint)),
    ),
];

function parseBudget(text: string): number {
  const bytes = /[a-z]/i.test(text) ? byteSize(text) : undefined;
  if (bytes !== undefined && bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw new MicrocephError(
    "USAGE",
    `"${text}" is not a memory size: give a number and a unit, such as 6G or 6500M`,
  );
}
