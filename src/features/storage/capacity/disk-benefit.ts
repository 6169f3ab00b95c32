import type { Forecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { CapacityPlan } from "./contract.ts";

/** A new disk reshuffles data, which changes the free space slightly by chance. */
const chanceRatio = 0.02;

/**
 * Whether disks add safety, space, both or neither. `pools` are the clients' pools without the disks, the largest first,
 * and `after` is the cluster with the disks.
 */
export function benefitOf(
  pools: readonly PoolForecast[],
  after: Forecast,
  disks: number,
): CapacityPlan["adds"] {
  const pairs = pools.flatMap((was) => {
    const is = after.pools.find(({ id }) => id === was.id);
    return is === undefined ? [] : [{ was, is }];
  });
  const [main] = pairs;
  const safer = pairs.filter(({ was, is }) =>
    (["tolerates", "keepsData"] as const).some(
      (kind) => is[kind].disks > was[kind].disks || is[kind].hosts > was[kind].hosts,
    ),
  );
  const [bytesBefore, bytesAfter] = [main?.was.writableBytes ?? 0, main?.is.writableBytes ?? 0];
  const space = bytesAfter > bytesBefore * (1 + chanceRatio);
  const [first] = safer;
  const subject = disks === 1 ? "This disk adds" : "These disks add";
  const [from, to] = [formatBytes(bytesBefore), formatBytes(bytesAfter)];
  const free = to === from ? `${to} can still be written.` : `${to} can then be written, instead of ${from}.`;
  if (first === undefined) {
    const text = space ? `${subject} space, but no safety: ${free}` : `${subject} neither safety nor space.`;
    return { safety: false, space, text };
  }
  const data = safer.length === pairs.length ? "your data" : "some of your data";
  const how =
    first.is.size > first.was.size
      ? `keeps ${counted(first.is.size, "copy", "copies")} of ${data} instead of ${first.was.size}`
      : `keeps the copies of ${data} further apart`;
  return {
    safety: true,
    space,
    text: `${subject} safety${space ? " and space" : ", but no space"}: the cluster then ${how}. ${free}`,
  };
}
