import { InvalidArgumentError } from "commander";
import { type CliCommand, command } from "../../cli/command.ts";
import { yamlText } from "../../cli/render/yaml.ts";
import { eventLine } from "./event-line.ts";

export const commands: CliCommand[] = [
  command("events", "Show what happened lately, or with --follow what happens")
    .option("--follow", "go on until Ctrl-C; without --since only what is new")
    .option("--since <number>", "only the events after this number", numberArgument)
    .option("--type <type...>", "only these types; osd.* stands for all that begin with osd.")
    .run(async ({ client, format, io, paint, printLine, tell }, options) => {
      const { since, follow = false, type: types = [] } = options;
      const events = client.events({ since, follow, ...(follow ? { signal: io.signal } : {}) });
      for await (const event of events) {
        // What is missing is said whatever was asked for.
        if (event.type !== "events.gap" && !isWanted(event.type, types)) continue;
        // One line each in every format: a stream has no end to wait for.
        if (format === "table") {
          tell(event, (clean) => eventLine(clean, paint), io.stdout);
        } else printLine(event, format === "yaml" ? "--- " : "");
      }
    }),

  command("metrics", "Show the metrics of this node's daemon in Prometheus' text format")
    .option("--alerts", "instead: a file of alert rules for Prometheus, about Ceph and the mesh")
    .option("--grafana", "instead: a dashboard to import into Grafana")
    .conflicts("alerts")
    .run(async ({ client, io, tell }, { alerts, grafana }) => {
      const show = (text: string): void => tell(text.split("\n"), (lines) => lines.join("\n"), io.stdout);
      if (alerts) return show(yamlText((await import("../monitoring/alert-rules.ts")).alertRules));
      if (!grafana) return show(await client.metrics());
      const { grafanaDashboard } = await import("../monitoring/grafana-dashboard.ts");
      show(`${JSON.stringify(grafanaDashboard, null, 2)}\n`);
    }),
];

function isWanted(type: string, types: readonly string[]): boolean {
  if (types.length === 0) return true;
  return types.some((one) => (one.endsWith("*") ? type.startsWith(one.slice(0, -1)) : type === one));
}

function numberArgument(text: string): number {
  if (!/^[0-9]{1,15}$/.test(text)) throw new InvalidArgumentError("It takes a whole number.");
  return Number(text);
}
