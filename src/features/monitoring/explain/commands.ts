import { type CliCommand, command, shortFormat } from "#cli/command.ts";
import { numberFromOne, watchOption } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { line, moment } from "#cli/render/words.ts";
import { incidentLines } from "#features/monitoring/incidents/incident-lines.ts";
import type { ClusterPlan, Decision, Explanation } from "./contract.ts";
import { datedDecisions } from "./dated-decisions.ts";
import { shownSubject } from "./shown-subject.ts";

export const commands: CliCommand[] = [
  command("plan", "Show the changes in progress, the planned changes, and what they are waiting for")
    .option(...watchOption)
    .run(({ client, paint, print, show }, { watch }) =>
      show(watch, () =>
        print(client.plan(), (plan) =>
          [incidentLines(plan.incidents, paint), planText(plan)].filter(Boolean).join("\n"),
        ),
      ),
    ),

  command(
    "history",
    "List the changes that the cluster has decided on, with the time, the reason and the leader that decided",
  )
    .argument(
      "[name]",
      "show only decisions about this member, daemon or service, such as n1, osd.3, mon.n1 or rgw",
    )
    .option("--limit <n>", "number of most recent decisions to show (default: 50)", numberFromOne)
    .with(shortFormat)
    .list(({ client, print }, name, options) =>
      print(client.history({ of: name, limit: options.limit }), historyTable),
    ),

  command("explain", "Explain the state and placement of a member, daemon, pool or service")
    .argument(
      "<name>",
      "what to explain: a member, a daemon (such as osd.3 or mon.n1), a pool, a CRUSH rule, or an item that `microceph plan` lists (such as mon or rgw)",
    )
    .run(({ client, print }, subject) => print(client.explain({ subject }), explanationText)),
];

function explanationText({ reasons }: Explanation): string {
  return reasons.length === 0 ? "No explanation is available.\n" : reasons.map(line).join("");
}

function planText({ holder, open, planned }: ClusterPlan): string {
  if (holder === null) return "The cluster has no leader. Run `microceph mesh status` to see why.\n";
  const doing = open.map(({ reason, node, trouble }) =>
    line(
      `  ${reason}${node === null ? "" : ` (on ${node})`}${trouble === null ? "" : `; not done yet: ${trouble}`}`,
    ),
  );
  const plans = planned.flatMap(({ subject, reasons }) =>
    reasons.map((reason) => line(`  ${shownSubject(subject)}: ${reason}`)),
  );
  return [
    line(`Leader: ${holder}`),
    doing.length === 0 ? "No changes are in progress.\n" : `In progress:\n${doing.join("")}`,
    plans.length === 0 ? "" : `Current state and plans:\n${plans.join("")}`,
  ].join("");
}

function historyTable(decisions: readonly Decision[]): Table {
  return {
    header: ["TIME", "DECISION", "STATE", "BY"],
    rows: datedDecisions(decisions).map(({ at, reason, state, holder }) => [
      moment(at),
      reason,
      state,
      holder,
    ]),
    spare: ["BY", "STATE"],
  };
}
