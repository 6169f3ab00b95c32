import type { ShareRow } from "#features/access/shares/contract.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import type { UsageTrend } from "#features/monitoring/trends/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";

/** The items, followed by nine changed copies of each. */
function multiplied<Item>(
  items: readonly Item[],
  change: (item: Item, copy: number) => Partial<Item>,
): Item[] {
  return Array.from({ length: 10 }, (_, copy) =>
    items.map((item) => (copy === 0 ? item : { ...item, ...change(item, copy) })),
  ).flat();
}

function status(report: StatusReport): StatusReport {
  return {
    ...report,
    members: multiplied(report.members, ({ name, handle }, copy) => ({
      id: crypto.randomUUID(),
      name: `${name}-${copy}`,
      handle: `${handle}-${copy}`,
    })),
    disks: multiplied(report.disks, ({ osd, location }, copy) => ({
      osd: osd + 100 * copy,
      location: `${location}-${copy}`,
    })),
    services: multiplied(report.services, ({ location }, copy) => ({ location: `${location}-${copy}` })),
  };
}

function capacity(report: Capacity): Capacity {
  return {
    ...report,
    osds: multiplied(report.osds, ({ osd }, copy) => ({ osd: osd + 100 * copy })),
    hosts: multiplied(report.hosts, ({ host }, copy) => ({ host: `${host}-${copy}` })),
  };
}

/** A new cluster has no history, so its overview would have no chart. */
function withHistory(trend: UsageTrend): UsageTrend {
  const history = trend.times.map((_, index) => 1e12 + index * 1_234_567_891);
  const bytes = history.at(-1) ?? 0;
  return {
    ...trend,
    items: trend.items.map((item) => ({ ...item, history, bytes, freeBytes: bytes, growthBytesPerDay: 5e9 })),
  };
}

/** The answer of a route as a cluster with ten times the nodes, disks and shares would give it after a month. */
export function tenfold(route: string, answer: unknown): unknown {
  if (route === "status") return status(answer as StatusReport);
  if (route === "capacity") return capacity(answer as Capacity);
  if (route === "usageTrend") return withHistory(answer as UsageTrend);
  if (route === "shares")
    return multiplied(answer as ShareRow[], ({ name }, copy) => ({ name: `${name}-${copy}` }));
  return answer;
}
