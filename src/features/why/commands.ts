import { type CliCommand, command, shortFormat } from "../../cli/command.ts";
import { numberFromOne, watchOption } from "../../cli/option-values.ts";
import type { Table } from "../../cli/render/table.ts";
import { line, moment } from "../../cli/render/words.ts";
import type { ClusterPlan, Decision, Explanation } from "./contract.ts";
import { shownSubject } from "./shown-subject.ts";

export const commands: CliCommand[] = [
  command("plan", "Say what the cluster does now, what it plans, and what that waits for")
    .option(...watchOption)
    .run(({ client, print, show }, { watch }) => show(watch, () => print(client.plan(), planText))),

  command("history", "List what was decided, when, why and by whom")
    .argument("[name]", "only about a member, osd.3, mon.n1 or rgw")
    .option("--limit <n>", "number of decisions, the newest (50)", numberFromOne)
    .with(shortFormat)
    .list(({ client, print }, name, options) =>
      print(client.history({ of: name, limit: options.limit }), historyTable),
    ),

  // The second is its first name.
  ...["explain", "mesh explain"].map((path) =>
    command(path, "Say why something is where and as it is, or is not there yet")
      .argument(
        "<name>",
        "a member, osd.3, mon.n1, a pool or its rule, or what is planned: mon, rgw, departures …",
      )
      .run(({ client, print }, subject) => print(client.explain({ subject }), explanationText)),
  ),
];

function explanationText({ reasons }: Explanation): string {
  return reasons.length === 0 ? "There is nothing to say of it.\n" : reasons.map(line).join("");
}

function planText({ holder, open, planned }: ClusterPlan): string {
  if (holder === null) return "Nobody decides now: microceph mesh status says why.\n";
  const doing = open.map(({ reason, node, trouble }) =>
    line(
      `  ${reason}${node === null ? "" : ` (on ${node})`}${trouble === null ? "" : `; not done yet: ${trouble}`}`,
    ),
  );
  const plans = planned.flatMap(({ subject, reasons }) =>
    reasons.map((reason) => line(`  ${shownSubject(subject)}: ${reason}`)),
  );
  return [
    line(`${holder} decides.`),
    doing.length === 0 ? "Nothing is being done.\n" : `Being done:\n${doing.join("")}`,
    plans.length === 0 ? "" : `Planned:\n${plans.join("")}`,
  ].join("");
}

function historyTable(decisions: readonly Decision[]): Table {
  return {
    header: ["TIME", "DECISION", "STATE", "BY"],
    rows: decisions.map(({ openedAt, reason, state, holder }) => [
      ...[moment(openedAt), reason, state, holder],
    ]),
    spare: ["BY", "STATE"],
  };
}
