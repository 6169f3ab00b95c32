import type { Outlook } from "#api/contract/outlook.ts";
import { counted } from "#ids/counted.ts";
import { borderedTable } from "./table.ts";
import { bytes, warningLines } from "./words.ts";

/** The table of a dry run. It is empty without pools or without a prediction. */
export function outlookText(outlook: Outlook | undefined): string {
  if (outlook === undefined) return "";
  return poolTable(outlook) + warningLines(outlook.losses ?? []);
}

function poolTable(outlook: Outlook): string {
  if (outlook.pools.length === 0) return "";
  return borderedTable(
    ["POOL", "WOULD SURVIVE", "FULLEST OSD", "WRITABLE", "DATA TO MOVE"],
    outlook.pools.map((pool) => [
      pool.pool,
      survivalText(pool),
      pool.fullest === null ? "-" : `osd.${pool.fullest.osd}, ${Math.round(pool.fullest.fill * 100)} %`,
      bytes(pool.writable_bytes),
      bytes(pool.moved_bytes),
    ]),
  );
}

function survivalText({ below_min_size, unmappable, tolerates }: Outlook["pools"][number]): string {
  if (below_min_size > 0) return "I/O would block";
  const missing = unmappable > 0 ? " (replicas missing)" : "";
  if (tolerates.racks !== undefined && tolerates.racks > 0)
    return `loss of ${counted(tolerates.racks, "rack")}${missing}`;
  if (tolerates.hosts > 0) return `loss of ${counted(tolerates.hosts, "host")}${missing}`;
  if (tolerates.osds > 0) return `loss of ${counted(tolerates.osds, "disk")}${missing}`;
  return `no further failure${missing}`;
}
