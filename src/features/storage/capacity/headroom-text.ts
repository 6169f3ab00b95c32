import { ago, bytes } from "#cli/render/words.ts";
import type { Headroom, Space } from "./contract.ts";
import { countOf } from "./words.ts";

/** `1.20 TiB in pool data (osd.2 on n1 fills first); full around 2027-03-04` */
export function spaceText(space: Space | null): string {
  if (space === null) return "unknown";
  const { pool, writableBytes, limit, fullAt } = space;
  if (writableBytes === null) return `unknown: ${limit}`;
  const date = fullAt === null || writableBytes === 0 ? "" : `; full around ${fullAt.slice(0, 10)}`;
  return `${bytes(writableBytes, " ")} in ${pool === null ? "a new pool" : `pool ${pool}`} (${limit})${date}`;
}

/** The labelled lines that `status`, `doctor` and `capacity` share. */
export function headroomRows({ asOf, survives, space }: Headroom, now: string): [string, string][] {
  const age = asOf === null ? "now" : ago(asOf, now);
  return [
    ["Survives", age === "now" ? survives.text : `${survives.text} (as of ${age})`],
    ...survives.reasons.map((reason): [string, string] => ["", reason]),
    ["Writable", spaceText(space)],
  ];
}

/** The same without the names of hosts and pools, for output in which scripts search for host names. */
export function headroomSummary({
  survives: { hosts, disks, racks = 0, slowHosts, singleHostServices },
  space,
}: Headroom): string {
  const slow =
    slowHosts === undefined ? "" : "; the interruption can last minutes, because a system disk is slow";
  const services = singleHostServices === undefined ? "" : "; but a service depends on one host";
  const writable = space?.writableBytes ?? null;
  return `Survives: ${toleranceText(hosts, disks)}${racks > 0 ? `, or any ${countOf(racks, "rack")}` : ""}${slow}${services}\nWritable: ${writable === null ? "unknown" : bytes(writable, " ")}\n`;
}

function toleranceText(hosts: number | null, disks: number | null): string {
  if (hosts === null || disks === null) return "unknown";
  if (hosts > 0) return `any ${countOf(hosts, "host")}`;
  return disks > 0
    ? `any ${countOf(disks, "disk")}, but not every host`
    : "not every failure of one disk or host";
}
