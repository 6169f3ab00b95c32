import type { SoakReport } from "./soak.ts";

/** A column for each client: its operations, and its longest time without service for each kind of fault. */
export function renderReport({ clients, outages, violations }: SoakReport): string {
  const row = (title: string, cell: (client: SoakReport["clients"][number]) => string | number): string =>
    title.padEnd(24) + clients.map((client) => String(cell(client)).padStart(8)).join("");
  return [
    row("", ({ kind }) => kind),
    row("writes acknowledged", ({ counts }) => counts.written),
    row("reads checked", ({ counts }) => counts.read),
    row("requests failed", ({ counts }) => counts.failed),
    "longest time without service, seconds",
    ...[...Map.groupBy(outages, ({ fault }) => fault.name)].map(([name, all]) =>
      row(`  ${name} (${all.length / clients.length})`, ({ kind }) =>
        Math.max(...all.filter(({ client }) => client === kind).map(({ seconds }) => seconds)).toFixed(1),
      ),
    ),
    `violations: ${violations.length}`,
    ...violations.slice(0, 20),
  ].join("\n");
}
