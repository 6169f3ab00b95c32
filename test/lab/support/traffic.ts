import type { TrafficTrend } from "#features/monitoring/trends/contract.ts";
import { type LabCluster, minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

const mebibyte = 1024 ** 2;

export async function trafficOn(lab: Lab, node: string, range = "hour"): Promise<TrafficTrend> {
  return (await lab.get(node, `/1.0/trends/traffic?range=${range}`)) as TrafficTrend;
}

/** All that was read and written in the range. */
export function movedMebibytes(trend: TrafficTrend): { read: number; written: number } {
  const total = (rates: readonly (number | null)[]): number =>
    trend.observedSeconds.reduce((sum, seconds, index) => sum + seconds * (rates[index] ?? 0), 0) / mebibyte;
  return { read: total(trend.readBytesPerSecond), written: total(trend.writeBytesPerSecond) };
}

/** Resolves once the node has measured an interval, and therefore counts all further traffic. */
export async function whenMeasuring(lab: Lab, node: string): Promise<void> {
  const observed = async (): Promise<number> =>
    (await trafficOn(lab, node)).observedSeconds.reduce((sum, seconds) => sum + seconds);
  const before = await observed();
  await lab.waitFor(`${node} to measure the traffic`, async () => (await observed()) > before, {
    ...minutes(1),
    everyMs: 1000,
  });
}

/** Writes an object of this size into the pool `data`, reads it once, and removes it. */
export async function writeAndRead({ lab }: LabCluster, node: string, mebibytes: number): Promise<void> {
  await lab.run(
    node,
    [
      "sh",
      "-ec",
      `head -c ${mebibytes * mebibyte} /dev/urandom | rados -p data put traffic -; rados -p data get traffic /dev/null; rados -p data rm traffic`,
    ],
    minutes(2),
  );
}
