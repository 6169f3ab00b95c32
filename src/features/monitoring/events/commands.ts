import { InvalidArgumentError } from "commander";
import type { MeshEvent } from "#api/contract/events.ts";
import { type CliCommand, command } from "#cli/command.ts";
import type { Paint } from "#cli/render/paint.ts";
import { yamlText } from "#cli/render/yaml.ts";
import type { Json } from "#ids/json.ts";

export const commands: CliCommand[] = [
  command("events", "Show recent cluster events, or follow new ones")
    .option(
      "--follow",
      "print events as they happen, until you press Ctrl-C; add --since to include earlier events",
    )
    .option("--since <number>", "show only events after this sequence number", numberArgument)
    .option("--type <type...>", "show only these event types; a trailing * matches a prefix, as in osd.*")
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

  command("metrics", "Print this node's metrics in the Prometheus text format")
    .option("--alerts", "print Prometheus alert rules for Ceph and the mesh instead")
    .option("--grafana", "print a Grafana dashboard instead")
    .conflicts("alerts")
    .run(async ({ client, io, tell }, { alerts, grafana }) => {
      const show = (text: string): void => tell(text.split("\n"), (lines) => lines.join("\n"), io.stdout);
      if (alerts)
        return show(
          await yamlText((await import("#features/monitoring/prometheus/alert-rules.ts")).alertRules),
        );
      if (!grafana) return show(await client.metrics());
      const { grafanaDashboard } = await import("#features/monitoring/prometheus/grafana-dashboard.ts");
      show(`${JSON.stringify(grafanaDashboard, null, 2)}\n`);
    }),
];

function isWanted(type: string, types: readonly string[]): boolean {
  if (types.length === 0) return true;
  return types.some((one) => (one.endsWith("*") ? type.startsWith(one.slice(0, -1)) : type === one));
}

function numberArgument(text: string): number {
  if (!/^[0-9]{1,15}$/.test(text)) throw new InvalidArgumentError("It must be a whole number.");
  return Number(text);
}

/** `12  10:00:01Z  member.alive  name=n2 address=10.0.0.2` */
export function eventLine(event: MeshEvent, paint: Paint): string {
  const time = `${event.at.slice(11, 19)}Z`;
  return `${paint("dim", `${event.seq}  ${time}`)}  ${paint("bold", event.type)}  ${facts(event.data)}`
    .trimEnd()
    .concat("\n");
}

function facts(data: MeshEvent["data"]): string {
  if (data === null) return "";
  if (typeof data !== "object" || Array.isArray(data)) return value(data as Json);
  return Object.entries(data)
    .map(([key, item]) => `${key}=${value(item as Json)}`)
    .join(" ");
}

function value(item: Json): string {
  return typeof item === "string" && /^[^\s="]+$/.test(item) ? item : JSON.stringify(item);
}
