import type { ApiClient } from "#api/client.ts";
import type { Job } from "#api/contract/jobs.ts";
import type { PlacedReport } from "#api/contract/services.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { CliCommand, CommandBuilder } from "./command.ts";
import { collect, truth } from "./option-values.ts";
import { borderedTable } from "./render/table.ts";
import { warningLines } from "./render/words.ts";
import type { Session } from "./session.ts";

/** How the commands `enable` and `disable` show a service. */
export interface ServiceView {
  readonly read: (client: ApiClient) => Promise<PlacedReport>;
  /** The sentence that is printed if the service runs nowhere. */
  readonly none: string;
  /** What has stopped working, if the service runs nowhere; empty if nothing has. */
  readonly consequence?: (client: ApiClient) => Promise<string>;
}

/** Starts a job, waits for it, and shows where the service runs. `--target` names the service's hosts here, not the member to ask. */
export function changeService<Options extends { readonly wait: boolean }>(
  { read, none, consequence }: ServiceView,
  start: (client: ApiClient, options: Options) => Promise<Job<PlacedReport>>,
): (session: Session, options: Options) => Promise<void> {
  return async (session, options) => {
    const client = session.client.withoutTarget();
    const job = await start(client, options);
    const { result } = options.wait ? await session.finish(job, client) : job;
    const placed = await read(client);
    await session.printDetails(placed, (report: PlacedReport) => placedText(report, none));
    if (result?.warnings) session.tell(result.warnings, warningLines);
    if (placed.wanted === null && consequence !== undefined)
      session.tell(
        await consequence(client).catch(() => ""),
        (warning) => warning && `Warning: ${warning}\n`,
      );
  };
}

export const targetOption = (help = "member to run the service on; repeatable (default: this node)") =>
  ["--target <node>", help, collect, [] as string[]] as const;
export const countOption = [
  "--count <n>",
  "total number of instances to run. The cluster chooses the members, and moves an instance if its member stays offline. Without --target, this option also unpins the instances that an earlier --target pinned to a member",
  wholeNumber,
] as const;
export const zoneOption = [
  "--zone <zone>",
  "with --count, choose only members in this availability zone; '*' allows any zone (default: unchanged)",
] as const;
export const waitOption = (until: string) => ["--wait [bool]", `wait until ${until}`, truth, true] as const;

/** The description of a `disable` command. `kept` says what the service leaves behind. */
export function disableDescription(what: string, kept?: string): string {
  return `Stop ${what} on this node, on the given members, or on all members${kept === undefined ? "" : `; ${kept}`}`;
}

/** Completes a `disable` command with the options that every service has. */
export function disableCommand<Own extends object>(
  builder: CommandBuilder<[], Own>,
  view: ServiceView,
  start: (
    client: ApiClient,
    request: { targets: string[]; all: boolean | undefined },
    own: Own,
  ) => Promise<Job<PlacedReport>>,
): CliCommand {
  return builder
    .preset(...targetOption("member to stop the service on; repeatable (default: this node)"))
    .option("--all", "stop the service on all members")
    .preset(...waitOption("the service has stopped"))
    .run(
      changeService(view, (client, options) => {
        const { target: targets, all } = options;
        if (all && targets.length > 0)
          throw new MicrocephError("USAGE", "--all and --target cannot be used together");
        return start(client, { targets, all }, options);
      }),
    );
}

interface PlacementOptions {
  readonly target: string[];
  readonly count?: number;
  readonly zone?: string;
}

/** The placement fields of an `enable` request. */
export function placementOf({ target, count, zone }: PlacementOptions): {
  targets: string[];
  count: number | undefined;
  zone: string | undefined;
} {
  return { targets: target, count, zone };
}

export function wholeNumber(text: string): number {
  if (!/^[1-9][0-9]{0,3}$/.test(text)) {
    throw new MicrocephError(
      "USAGE",
      `--count takes a whole number of at least 1, not "${text.slice(0, 40)}"`,
    );
  }
  return Number(text);
}

function placedText({ wanted, nodes, waits_for: missing }: PlacedReport, none: string): string {
  if (wanted === null && nodes.length === 0) return `${none}\n`;
  const rows = nodes.map(({ node, url, state }) => [node, url ?? "-", state]);
  const table = rows.length === 0 ? "" : borderedTable(["NODE", "URL", "STATE"], rows);
  const waiting = missing ? `The service will start when the cluster has ${missing}\n` : "";
  const plain = wanted?.encrypted === false ? "Encryption is off, except for clients that ask for it.\n" : "";
  return `${table}${pinnedText(wanted)}${leaseText(wanted)}${plain}${waiting}`;
}

/** Names a leased virtual IP and its hardware address. The text is empty for any other service or address. */
export function leaseText(wanted: PlacedReport["wanted"]): string {
  if (wanted?.lease_mac === undefined) return "";
  return `The cluster leases the virtual IP ${wanted.vip?.split("/")[0]} from your router. To keep that address for good, reserve it there for the hardware address ${wanted.lease_mac}.\n`;
}

/** A count suggests that all instances can move, so the exceptions are named. */
function pinnedText(wanted: PlacedReport["wanted"]): string {
  if (wanted === null || wanted.count <= 1 || wanted.targets.length === 0) return "";
  return `Pinned with --target, and not moved if the host fails: ${wanted.targets.join(", ")}\n`;
}
