import { naturally, serviceOrder } from "#cli/render/words.ts";
import { headroomSummary } from "#features/storage/capacity/headroom-text.ts";
import type { StatusReport } from "./contract.ts";
import { diskCountOf, distinctionOf } from "./namesakes.ts";

/** MicroCeph's `status`, byte for byte: charms and scripts read it. */
export function deploymentSummary(report: StatusReport): string {
  const lines = ["MicroCeph deployment summary:"];
  for (const member of [...report.members].sort((a, b) => naturally(a.name, b.name))) {
    const disks = diskCountOf(report, member);
    const named = member.services.map((type) => {
      const group = report.services.find(
        (one) => one.service === type && one.location === member.name,
      )?.group_id;
      return group ? `${type}.${group}` : type;
    });
    const services = disks > 0 ? [...named, "osd"] : named;
    lines.push(`- ${member.name} (${member.addresses[0] ?? ""})`);
    lines.push(`  Services: ${serviceOrder(services).join(", ")}`);
    lines.push(`  Disks: ${disks}`);
    // MicroCeph never has two members with one name, so this line changes none of its outputs.
    const distinction = distinctionOf(report, member);
    if (distinction !== null) lines.push(`  Note: ${distinction}`);
  }
  return `${lines.join("\n")}\n`;
}

/**
 * What MicroCeph's summary does not tell, in lines that its readers pass over: codes alone, because charms look for the
 * names of hosts in the whole text, and a node that is spoken of need not be a member.
 */
export function healthSummary({ health, conditions, incidents, members, headroom }: StatusReport): string {
  const codes = [
    ...(health?.checks ?? []).map(({ code }) => code),
    ...conditions.filter(({ severity }) => severity !== "info").map(({ code }) => code),
    // No health check or condition reports these faults.
    ...incidents.flatMap(({ code, severity, symptoms }) =>
      code === "SYSTEM_DISK_FAILED" || (severity !== "info" && symptoms.length === 0) ? code : [],
    ),
  ];
  const trouble = codes.length === 0 ? "" : ` (${[...new Set(codes)].join(", ")})`;
  const away = members.filter(({ presence }) => presence !== "alive");
  const notices = ["VERSION_UNSUPPORTED", "DISK_NOT_ERASED"].filter((notice) =>
    conditions.some(({ code }) => code === notice),
  );
  return [
    `Health: ${health?.status ?? "not known yet"}${trouble}\n`,
    ...(headroom === undefined ? [] : [headroomSummary(headroom)]),
    ...(away.length === 0
      ? []
      : [`Away: ${away.map(({ name, presence }) => `${name} (${presence})`).join(", ")}\n`]),
    ...(hasHostLocalMember(members) ? ["Network: host-local\n"] : []),
    ...notices.map((code) => `Notice: ${code}\n`),
  ].join("");
}

/** Only the member of a host-local cluster publishes the loopback address. */
export function hasHostLocalMember(members: StatusReport["members"]): boolean {
  return members.some(({ addresses }) => addresses[0] === "127.0.0.1");
}
