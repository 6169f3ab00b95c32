import { type CliCommand, command } from "#cli/command.ts";
import { compactTable } from "#cli/render/table.ts";
import { line, warningLines } from "#cli/render/words.ts";
import type { BenchReport } from "./contract.ts";
import { megabitsPerSecond, megabytesPerSecond, milliseconds, perSecond } from "./figures.ts";

export const commands: CliCommand[] = [
  command("bench", "Measure the speed of the disks, the network and a client, and identify the bottleneck")
    .option(
      "--pool <name>",
      "pool that the benchmark writes to (default: the pool with the most placement groups)",
    )
    .run(({ client, printResult }, { pool }) => printResult(client.bench({ pool }), reportText)),
];

function reportText({ disks, links, client, bottlenecks, warnings }: BenchReport): string {
  const table = (header: string[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : [compactTable(header, rows)];
  const writes = (latencyMs: number): string => `${milliseconds(latencyMs)} (${perSecond(latencyMs)}/s)`;
  return [
    ...table(
      ["DISK", "NODE", "SYNCHRONOUS WRITE", "LARGE WRITES"],
      disks.map((disk) => [
        `osd.${disk.osd}`,
        disk.node,
        writes(disk.latencyMs),
        megabytesPerSecond(disk.bytesPerSecond),
      ]),
    ),
    ...table(
      ["LINK", "NETWORK", "ROUND TRIP", "RATE"],
      links.map((link) => [
        `${link.from} to ${link.to}`,
        link.network,
        milliseconds(link.latencyMs),
        megabitsPerSecond(link.bytesPerSecond),
      ]),
    ),
    ...table(
      ["CLIENT", "POOL", "SYNCHRONOUS WRITE", "LARGE WRITES", "LARGE READS"],
      (client === null ? [] : [client]).map(
        ({ node, pool, latencyMs, writeBytesPerSecond, readBytesPerSecond }) => [
          node,
          pool,
          writes(latencyMs),
          megabytesPerSecond(writeBytesPerSecond),
          megabytesPerSecond(readBytesPerSecond),
        ],
      ),
    ),
    warningLines(warnings) + bottlenecks.map(line).join(""),
  ].join("\n");
}
