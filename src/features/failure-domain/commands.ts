import { Argument, type Command } from "commander";
import type { Job } from "../../api/contract/jobs.ts";
import type { Draft } from "../../api/contract/shape.ts";
import type { CliIo } from "../../cli/io.ts";
import type { Table } from "../../cli/render/table.ts";
import { bytes as bytesText, counted } from "../../cli/render/words.ts";
import { Session } from "../../cli/session.ts";
import type {
  FailureDomainReport,
  failureDomainRequest,
  MovedDataReport,
  Zone,
  ZoneReply,
} from "./contract.ts";

type Level = Draft<typeof failureDomainRequest>["level"];
const levels: readonly Level[] = ["auto", "osd", "host", "rack"];

/** `microceph cluster failure-domain …` and `microceph cluster zone …` */
export function addFailureDomainCommands(cluster: Command, io: CliIo): void {
  const domain = cluster
    .command("failure-domain")
    .description("Spread the copies of data over disks, hosts or racks");

  domain
    .command("show")
    .description("Show the failure domain and what is planned")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command);
      await session.print(await report(session, await session.client.planFailureDomain({})), domainText);
    });

  domain
    .command("plan")
    .description("Show what another failure domain would move, and change nothing")
    .addArgument(
      new Argument("<level>", "osd, host or rack; auto: what would come by itself").choices(levels),
    )
    .action(async (level: Level, _options: object, command: Command) => {
      const session = new Session(io, command);
      await session.print(
        await report(session, await session.client.planFailureDomain({ level })),
        (clean) => domainText(clean) + confirmationText(clean),
      );
    });

  domain
    .command("set")
    .description("Set the failure domain, or let it grow by itself again")
    .addArgument(new Argument("<level>", "auto, osd, host or rack").choices(levels))
    .option("--yes", "accept the planned data movement, however large")
    .option(
      "--confirm-failure-domain-downgrade",
      "confirm a narrower domain: copies may then share a host or rack",
    )
    .action(async (level: Level, options: SetOptions, command: Command) => {
      const session = new Session(io, command);
      const job = await session.client.setFailureDomain({
        level,
        consent: options.yes ?? false,
        confirmDowngrade: options.confirmFailureDomainDowngrade ?? false,
      });
      await session.print(await report(session, job), domainText);
    });

  const zone = cluster.command("zone").description("Zones of the members: racks, rooms or power feeds");

  zone
    .command("list")
    .description("List the members' zones")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command, { lists: true });
      await session.print(await session.client.zones(), zoneTable);
    });

  zone
    .command("set")
    .description("Set a member's zone; its host moves below the zone's rack in Ceph")
    .argument("<node>", "name, or PeerId prefix of six or more characters")
    .argument("<zone>", "letters, digits, '.', '_' and '-'")
    .option("--yes", "accept the data movement, however large")
    .action(async (node: string, name: string, options: { readonly yes?: boolean }, command: Command) => {
      await setZone(new Session(io, command), node, name, options.yes ?? false);
    });

  zone
    .command("unset")
    .description("Remove a member from its zone")
    .argument("<node>", "name, or PeerId prefix of six or more characters")
    .option("--yes", "accept the data movement, however large")
    .action(async (node: string, options: { readonly yes?: boolean }, command: Command) => {
      await setZone(new Session(io, command), node, null, options.yes ?? false);
    });
}

/** What the job found out, once it has ended. */
async function report(session: Session, job: Job): Promise<FailureDomainReport> {
  return (await session.finish(job)).result as unknown as FailureDomainReport;
}

interface SetOptions {
  readonly yes?: boolean;
  readonly confirmFailureDomainDowngrade?: boolean;
}

async function setZone(session: Session, node: string, zone: string | null, consent: boolean): Promise<void> {
  const { result } = await session.finish(await session.client.setZone({ node, zone, consent }));
  await session.print(result as unknown as ZoneReply, (clean) => {
    const where = clean.zone === null ? "in no zone" : `in zone ${clean.zone}`;
    return `${clean.name} stands ${where}. ${movedText(clean.moved)}\n`;
  });
}

function domainText(report: FailureDomainReport): string {
  const { current, defaultRule, wish, next, reasons, allowedBytes } = report;
  const lines = [
    `Failure domain  ${current ?? `not ours: new pools use the rule ${defaultRule ?? "of Ceph's own choice"}`}`,
    `Set to          ${wish === "auto" ? "auto: it grows when enough hosts or zones have disks" : wish}`,
  ];
  if (next !== null) {
    const free = next.moved.bytes <= allowedBytes;
    lines.push(
      // Pools that had to stay behind follow without a change of what new ones get.
      `Planned         ${next.from === next.to ? "other pools follow" : `${next.from} to ${next.to}`}: ${next.reason}`,
      `                ${movedText(next.moved)}${free ? "" : " That needs --yes."}`,
    );
    if (next.pools.length > 0) lines.push(`Pools           ${next.pools.join(", ")}`);
  } else {
    for (const reason of reasons) lines.push(`Why             ${reason}`);
  }
  return `${lines.join("\n")}\n`;
}

/** What `set` would refuse without it. */
function confirmationText({ next }: FailureDomainReport): string {
  if (next === null || levels.indexOf(next.to) >= levels.indexOf(next.from)) return "";
  return "Needed          --confirm-failure-domain-downgrade: copies would share what they do not share now\n";
}

function movedText({ bytes, copies }: MovedDataReport): string {
  if (copies === 0) return "No data moves.";
  return `About ${bytesText(bytes, " ")} in ${counted(copies, "copy", "copies")} of placement groups move.`;
}

function zoneTable(zones: readonly Zone[]): Table {
  return {
    header: ["NAME", "ZONE", "BUCKET"],
    rows: zones.map(({ name, zone, bucket }) => [name, zone ?? "-", bucket ?? "-"]),
  };
}
