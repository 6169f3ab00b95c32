import type { Paint } from "#cli/render/paint.ts";
import { alignedTable, type Cell } from "#cli/render/table.ts";
import { line, naturally } from "#cli/render/words.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { NodeMemory } from "./contract.ts";

const stateStyles = { ok: "green", tight: "yellow", overcommitted: "red" } as const;
const sourceTexts: Readonly<Record<string, string>> = {
  default: "Ceph's default",
  budget: "lowered to fit the budget",
  pending: "pending; the daemon has not applied its new memory target yet",
  operator: "set in Ceph's configuration",
  estimate: "estimate; the daemon has no memory target",
};

/** A table of the nodes, a table of their daemons, and advice for each node that needs it. */
export function memoryText(nodes: readonly NodeMemory[], paint: Paint): string {
  const sorted = nodes.toSorted((a, b) => naturally(a.node, b.node));
  const daemonRows = sorted.flatMap(({ node, memory }) =>
    (memory?.daemons ?? []).map(({ type, count, bytes, source }) =>
      cells(
        node,
        count === 1 ? type : `${count} x ${type}`,
        formatBytes(bytes),
        sourceTexts[source] ?? source,
      ),
    ),
  );
  return [
    alignedTable(["NODE", "MEMORY", "BUDGET", "PLANNED", "STATE"], sorted.map(nodeRow), paint),
    daemonRows.length === 0 ? "" : alignedTable(["NODE", "DAEMON", "EACH", "SOURCE"], daemonRows, paint),
    sorted.flatMap(notesOf).map(line).join(""),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

function cells(...texts: string[]): Cell[] {
  return texts.map((text) => ({ text }));
}

function nodeRow({ node, configuredBytes, memory }: NodeMemory): Cell[] {
  if (memory === null) return cells(node, "-", "-", "-", "unknown");
  const { totalBytes, limitedByCgroup, budgetBytes, plannedBytes, state } = memory;
  return [
    ...cells(
      node,
      `${formatBytes(totalBytes)}${limitedByCgroup ? " (cgroup)" : ""}`,
      `${formatBytes(budgetBytes)} (${configuredBytes === budgetBytes ? "set" : "automatic"})`,
      formatBytes(plannedBytes),
    ),
    { text: state, style: stateStyles[state] },
  ];
}

function notesOf({ node, online, configuredBytes, memory }: NodeMemory): string[] {
  if (memory === null) {
    return [`${node} has not reported its memory yet.`];
  }
  const notes = online ? [] : [`${node} is offline, so these are the last figures that it reported.`];
  if (configuredBytes !== null && configuredBytes > memory.totalBytes) {
    notes.push(
      `${node} ignores its budget of ${formatBytes(configuredBytes)}, because it no longer has that much memory.`,
    );
  }
  if (memory.state === "tight") {
    notes.push(
      `The daemons on ${node} have small caches, which slows Ceph down. A budget of ${formatBytes(memory.recommendedBytes)} is recommended.`,
    );
  }
  if (memory.state === "overcommitted") {
    const remedies = [
      configuredBytes === memory.budgetBytes ? "Raise its budget" : "Add memory",
      ...(memory.daemons.some(({ source }) => source === "operator")
        ? ["lower the memory targets in Ceph's configuration"]
        : []),
      "or move a disk or a service to another node",
    ];
    notes.push(
      `${node} needs a budget of at least ${formatBytes(memory.minimumBytes)}; with its current budget, the kernel might kill daemons under load. ${remedies.join(", ")}.`,
    );
  }
  return notes;
}
