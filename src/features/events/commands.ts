import { type Command, InvalidArgumentError, Option } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { yamlText } from "../../cli/render/yaml.ts";
import { Session } from "../../cli/session.ts";
import { eventLine } from "./event-line.ts";

/** `microceph events` and `microceph metrics` */
export function addEventCommands(program: Command, io: CliIo): void {
  program
    .command("events")
    .description("Show what happened lately, or with --follow what happens")
    .option("--follow", "go on until Ctrl-C; without --since only what is new")
    .addOption(new Option("--since <number>", "only the events after this number").argParser(numberArgument))
    .option("--type <type...>", "only these types; osd.* stands for all that begin with osd.")
    .action(async (options: EventOptions, command: Command) => {
      const session = new Session(io, command);
      const { since, follow = false, type: types = [] } = options;
      const events = session.client.events({
        ...(since === undefined ? {} : { since }),
        follow,
        ...(follow ? { signal: io.signal } : {}),
      });
      for await (const event of events) {
        // What is missing is said whatever was asked for.
        if (event.type !== "events.gap" && !isWanted(event.type, types)) continue;
        // One line each in every format: a stream has no end to wait for.
        if (session.format === "table") {
          session.tell(event, (clean) => eventLine(clean, session.paint), io.stdout);
        } else session.printLine(event, session.format === "yaml" ? "--- " : "");
      }
    });

  program
    .command("metrics")
    .description("Show the metrics of this node's daemon in Prometheus' text format")
    .option("--alerts", "instead: a file of alert rules for Prometheus, about Ceph and the mesh")
    .addOption(new Option("--grafana", "instead: a dashboard to import into Grafana").conflicts("alerts"))
    .action(async ({ alerts, grafana }: { alerts?: true; grafana?: true }, command: Command) => {
      const session = new Session(io, command);
      if (alerts) return io.stdout.write(yamlText((await import("../monitoring/alert-rules.ts")).alertRules));
      if (grafana) {
        const { grafanaDashboard } = await import("../monitoring/grafana-dashboard.ts");
        return io.stdout.write(`${JSON.stringify(grafanaDashboard, null, 2)}\n`);
      }
      const text = await session.client.metrics();
      session.tell(text.split("\n"), (lines) => lines.join("\n"), io.stdout);
    });
}

interface EventOptions {
  readonly follow?: boolean;
  readonly since?: number;
  readonly type?: readonly string[];
}

function isWanted(type: string, types: readonly string[]): boolean {
  if (types.length === 0) return true;
  return types.some((one) => (one.endsWith("*") ? type.startsWith(one.slice(0, -1)) : type === one));
}

function numberArgument(text: string): number {
  if (!/^[0-9]{1,15}$/.test(text)) throw new InvalidArgumentError("It takes a whole number.");
  return Number(text);
}
