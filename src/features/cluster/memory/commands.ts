import { type CliCommand, command } from "#cli/command.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { isUnknownRoute } from "#health/older-members.ts";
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
      print(client.setMemoryBudget({ bytes: parseBudget(size) }).catch(explainOlderNode), (node) =>
        memoryText([node], paint),
      ),
    ),

  command("memory reset", "Return a node to the automatic memory budget, which depends on the node's RAM")
    .option(...targetOption)
    .run(({ client, print, paint }) =>
      print(client.resetMemoryBudget().catch(explainOlderNode), (node) => memoryText([node], paint)),
    ),
];

/** A node of an earlier version does not know the route, and would advise checking the node's name. */
function explainOlderNode(error: unknown): never {
  if (!isMicrocephError(error, "NOT_FOUND") || !isUnknownRoute(error)) throw error;
  throw new MicrocephError(
    "UNSUPPORTED_BY_PEER",
    "the selected node runs an earlier version, which has no memory budget",
    {
      hint: "Upgrade MicroCeph Mesh on that node, and then run the command again.",
      cause: error,
    },
  );
}

function parseBudget(text: string): number {
  const bytes = /[a-z]/i.test(text) ? byteSize(text) : undefined;
  if (bytes !== undefined && bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw new MicrocephError(
    "USAGE",
    `"${text}" is not a memory size: give a number and a unit, such as 6G or 6500M`,
  );
}
