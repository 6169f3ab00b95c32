import type { Draft } from "#api/contract/shape.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { nodeHelp } from "#cli/option-values.ts";
import { outlookText } from "#cli/render/outlook.ts";
import type { Table } from "#cli/render/table.ts";
import { bytes as bytesText, counted } from "#cli/render/words.ts";
import type { FailureDomainReport, failureDomainRequest, Zone, ZoneReply } from "./contract.ts";

type Level = Draft<typeof failureDomainRequest>["level"];
const levels: readonly Level[] = ["auto", "osd", "host", "rack"];

const dryRunOption = ["--dry-run", "check the change and show its effect, without making it"] as const;

const levelArgument = [
  "<level>",
  'the new failure domain; "auto" raises the failure domain from osd to host, and then to rack, as you add hosts and zones',
  levels,
] as const;

const zoneConsentOption = [
  "--yes",
  "accept the data movement, and that the cluster survives fewer failures if so; --dry-run shows both",
] as const;

export const commands: CliCommand[] = [
  command("cluster failure-domain", "Choose whether replicas are spread over disks, hosts or racks"),

  command("cluster failure-domain show", "Show the current failure domain and any planned change").run(
    ({ client, printResult }) => printResult(client.planFailureDomain({}), domainText),
  ),

  command(
    "cluster failure-domain plan",
    "Show how much data a different failure domain would move, without changing anything",
  )
    .argument(...levelArgument)
    .run(({ client, printResult }, level) =>
      printResult(
        client.planFailureDomain({ level }),
        (clean: FailureDomainReport) =>
          domainText(clean) + confirmationText(clean) + outlookText(clean.outlook),
      ),
    ),

  command("cluster failure-domain set", "Set the failure domain, or return to automatic selection")
    .argument(...levelArgument)
    .option("--yes", "accept the data movement, regardless of its size")
    .option(
      "--force",
      "set a narrower failure domain, although several replicas of the same data can then be stored in one host or rack",
    )
    .option(...dryRunOption)
    .run(({ client, printResult }, level, { yes, dryRun, force: confirmDowngrade }) =>
      printResult(
        client.setFailureDomain({ level, consent: yes, confirmDowngrade, dryRun }),
        (clean: FailureDomainReport) =>
          domainText(clean) +
          (dryRun ? `${outlookText(clean.outlook)}Dry run: nothing was changed.\n` : underWayText(clean)),
      ),
    ),

  command("cluster zone", "Manage the availability zones of members, such as racks, rooms or power feeds"),

  command("cluster zone list", "List the members' zones").list(({ client, print }) =>
    print(client.zones(), zoneTable),
  ),

  command("cluster zone set", "Set a member's zone; Ceph places the host in that zone's CRUSH rack")
    .argument("<node>", nodeHelp)
    .argument("<zone>", "zone name: letters, digits, '.', '_' and '-'")
    .option(...zoneConsentOption)
    .option(...dryRunOption)
    .run(({ client, printResult }, node, zone, { yes, dryRun }) =>
      printResult(client.setZone({ node, zone, consent: yes, dryRun }), dryRun ? zonePlanText : zoneText),
    ),

  command("cluster zone reset", "Remove a member from its zone")
    .argument("<node>", nodeHelp)
    .option(...zoneConsentOption)
    .option(...dryRunOption)
    .run(({ client, printResult }, node, { yes, dryRun }) =>
      printResult(
        client.setZone({ node, zone: null, consent: yes, dryRun }),
        dryRun ? zonePlanText : zoneText,
      ),
    ),
];

function zoneText(reply: ZoneReply): string {
  const { name, zone, moved } = reply;
  return `${name} is ${zone === null ? "in no zone" : `in zone ${zone}`}. ${movedText(moved, "will")}\n${newZoneText(reply)}${rackStepText(reply, "will")}`;
}

/** A mistyped name would otherwise become a rack without being noticed. */
function newZoneText({ zone, existingZones }: ZoneReply): string {
  if (existingZones === undefined) return "";
  const others = existingZones.length === 0 ? "" : ` Existing zones: ${existingZones.join(", ")}.`;
  return `${zone} is a new zone.${others}\n`;
}

function rackStepText({ next }: ZoneReply, verb: "would" | "will"): string {
  if (next === undefined) return "";
  const subject = next.keepsDefault ? `the failure domain of ${next.pools.join(", ")}` : "the failure domain";
  const total = `about ${bytesText(next.moved.bytes, " ")} in total`;
  return next.needsConsent
    ? `Afterwards, ${subject} can change from ${next.from} to rack, which moves ${total}. To accept that, run: microceph cluster failure-domain set auto --yes\n`
    : `Afterwards, ${subject} ${verb} change from ${next.from} to rack automatically, which moves ${total}.\n`;
}

function zonePlanText(reply: ZoneReply): string {
  const { name, zone, moved, outlook } = reply;
  const place = zone === null ? "in no zone" : `in zone ${zone}`;
  return `${name} would be ${place}. ${movedText(moved)}\n${newZoneText(reply)}${rackStepText(reply, "would")}${outlookText(outlook)}Dry run: nothing was changed.\n`;
}

function domainText(report: FailureDomainReport): string {
  const { current, defaultRule, wish, next, reasons, allowedBytes } = report;
  const other =
    defaultRule === "microceph_two_hosts"
      ? "two hosts, with two replicas on each"
      : `custom: new pools use the CRUSH rule ${defaultRule ?? "that Ceph chooses"}`;
  const lines = [
    `Failure domain  ${current ?? other}`,
    `Set to          ${wish === "auto" ? "auto: changes to host or rack when enough hosts or zones have disks" : wish}`,
  ];
  if (next !== null) {
    const free = next.moved.bytes <= allowedBytes;
    lines.push(
      // Pools that had to stay behind follow without a change of what new ones get.
      `Planned         ${next.from === next.to ? "apply this failure domain to the pools that do not use it yet" : `${next.from} to ${next.to}`}: ${next.reason}`,
      `                ${movedText(next.moved)}${free ? "" : " This requires --yes."}`,
    );
    if (next.pools.length > 0) lines.push(`Pools           ${next.pools.join(", ")}`);
  } else {
    for (const reason of reasons) lines.push(`Why             ${reason}`);
  }
  return `${lines.join("\n")}\n`;
}

function underWayText({ next }: FailureDomainReport): string {
  return next === null
    ? ""
    : "The cluster makes this change in a moment. To check it, run `microceph cluster failure-domain show`.\n";
}

/** What `set` would refuse without it. */
function confirmationText({ next }: FailureDomainReport): string {
  if (next === null || levels.indexOf(next.to) >= levels.indexOf(next.from)) return "";
  return "Needed          --force: replicas could then share a host or rack\n";
}

function movedText({ bytes, copies }: ZoneReply["moved"], verb: "would" | "will" = "would"): string {
  if (copies === 0) return "No data moves.";
  return `About ${bytesText(bytes, " ")} ${verb} move (${counted(copies, "placement group replica")}).`;
}

function zoneTable(zones: readonly Zone[]): Table {
  return {
    header: ["NAME", "ZONE", "BUCKET"],
    rows: zones.map(({ name, zone, bucket }) => [name, zone ?? "-", bucket ?? "-"]),
  };
}
