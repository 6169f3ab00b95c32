import type { Outlook } from "#api/contract/outlook.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";

/** Converts the placement model's forecast into the form that a dry run reports. */
export function outlookOf({ movedBytes, pools }: Forecast, losses: readonly string[] = []): Outlook {
  return {
    moved_bytes: movedBytes,
    ...(losses.length > 0 && { losses: [...losses] }),
    pools: pools.map(({ tolerates, toleratesUnrepaired = tolerates, ...pool }) => ({
      pool: pool.name,
      unmappable: pool.unmappable,
      below_min_size: pool.belowMinSize,
      tolerates: {
        osds: toleratesUnrepaired.disks,
        hosts: toleratesUnrepaired.hosts,
        ...(pool.failureDomain === "rack" && { racks: toleratesUnrepaired.racks }),
      },
      fullest: pool.fullest && { osd: pool.fullest.id, fill: Number(pool.fullest.fill.toFixed(4)) },
      writable_bytes: pool.writableBytes,
      moved_bytes: pool.movedBytes,
    })),
  };
}
