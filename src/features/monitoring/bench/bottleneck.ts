import { listed } from "#features/storage/capacity/words.ts";
import type { DiskResult, LinkResult, Measurements } from "./contract.ts";
import {
  median,
  megabitsPerSecond,
  megabytesPerSecond,
  milliseconds,
  perSecond,
  rounded,
} from "./figures.ts";

/** A disk or a link stands out if it is this many times slower than the fastest. */
const outlierFactor = 4;
/** Below this latency, the differences between disks disappear in the time that Ceph itself needs. */
const noticeableLatencyMs = 2;
/** 200 Mbit/s. Even a busy gigabit link carries more, and a link that negotiated 100 Mbit/s carries less. */
const slowLinkRate = 25e6;
/** 2 Gbit/s. Above this rate, the measurement is often limited by the processor. */
const fastLinkRate = 250e6;
const slowDiskRate = 100e6;
/** A part that is more than this many times as fast as the slowest one is not the bottleneck. */
const peerFactor = 2;

/** Sentences that name what limits the cluster. Parts that stand out come first; without any, the slowest kind of part. */
export function bottlenecks(measurements: Measurements): string[] {
  const networks = [...Map.groupBy(measurements.links, ({ network }) => network)];
  const outliers = [
    slowDisks(measurements.disks),
    ...networks.map(([network, links]) =>
      slowLinks(links, networks.length > 1 ? `${network} network` : "network"),
    ),
  ].flatMap((text) => text ?? []);
  return outliers.length > 0 ? outliers : evenLimits(measurements);
}

/** The disks that stand out. A moment of other load has the same effect, so they are measured again. */
export function suspectDisks(disks: readonly DiskResult[]): DiskResult[] {
  return [...new Set([...laggingDisks(disks), ...narrowDisks(disks)])];
}

/** The links that stand out. A cluster network is often faster on purpose, so each network is compared with itself. */
export function suspectLinks(links: readonly LinkResult[]): LinkResult[] {
  return links.filter(({ network, bytesPerSecond }) => {
    const best = Math.max(
      ...links.flatMap((link) => (link.network === network ? [link.bytesPerSecond] : [])),
    );
    return bytesPerSecond < Math.max(slowLinkRate, Math.min(fastLinkRate, best / outlierFactor));
  });
}

function laggingDisks(disks: readonly DiskResult[]): DiskResult[] {
  const best = Math.min(...disks.map(({ latencyMs }) => latencyMs));
  return disks.filter(({ latencyMs }) => latencyMs >= Math.max(noticeableLatencyMs, best * outlierFactor));
}

function narrowDisks(disks: readonly DiskResult[]): DiskResult[] {
  const best = Math.max(...disks.map(({ bytesPerSecond }) => bytesPerSecond));
  return disks.filter(({ bytesPerSecond }) => bytesPerSecond < Math.min(slowDiskRate, best / outlierFactor));
}

/** The slowest part, and those that are nearly as slow. */
function slowest<Part>(parts: readonly Part[], speedOf: (part: Part) => number): Part[] {
  const lowest = Math.min(...parts.map(speedOf));
  return parts.filter((part) => speedOf(part) <= lowest * peerFactor);
}

function slowDisks(disks: readonly DiskResult[]): string | null {
  const describe = (
    slow: readonly DiskResult[],
    verb: string,
    figure: (some: DiskResult[]) => string,
    unit: string,
  ): string => {
    const others = disks.filter((disk) => !slow.includes(disk));
    const names = listed(slow.map(({ osd, node }) => `osd.${osd} on ${node}`));
    const [does, limits] =
      slow.length === 1
        ? [`${verb}s`, "the slow disk limits every pool that uses it"]
        : [verb, "the slow disks limit every pool that uses them"];
    return `${names} ${does} ${figure([...slow])} ${unit}, compared with ${figure(others)} for the other disks; ${limits}.`;
  };
  const lagging = slowest(laggingDisks(disks), ({ latencyMs }) => 1 / latencyMs);
  if (lagging.length > 0) {
    return describe(lagging, "complete", (some) => perSecond(latencyOf(some)), "synchronous writes a second");
  }
  const narrow = slowest(narrowDisks(disks), ({ bytesPerSecond }) => bytesPerSecond);
  return narrow.length === 0
    ? null
    : describe(narrow, "write", (some) => rounded(rateOf(some) / 1e6), "MB/s");
}

/** `links` are those of one network, and `network` is what the sentence calls it. */
function slowLinks(links: readonly LinkResult[], network: string): string | null {
  const slow = slowest(suspectLinks(links), ({ bytesPerSecond }) => bytesPerSecond);
  const [first] = slow;
  if (first === undefined) return null;
  const rate = megabitsPerSecond(rateOf(slow));
  const others = links.filter((link) => !slow.includes(link));
  if (others.length === 0) {
    return `The ${network} carries only ${rate} between the members, which limits every pool; check the switch and the cables.`;
  }
  const common = [first.from, first.to].filter((node) =>
    slow.every(({ from, to }) => from === node || to === node),
  );
  const subject =
    common.length === 1
      ? `The ${network} link of ${common.join()} carries`
      : `The ${network} ${listed(slow.map(({ from, to }) => `from ${from} to ${to}`))} carries`;
  return `${subject} ${rate}, compared with ${megabitsPerSecond(rateOf(others))} for the other links; this limits every pool with copies on an affected host. Check the cable and the switch port.`;
}

function evenLimits({ disks, links, client }: Measurements): string[] {
  if (disks.length === 0) return [];
  const diskMs = Math.max(...disks.map(({ latencyMs }) => latencyMs));
  // A write travels to the primary OSD, and from there to the replicas.
  const networkMs = links.length === 0 ? 0 : 2 * latencyOf(links);
  const restMs = client === null ? 0 : client.latencyMs - diskMs - networkMs;
  const small =
    restMs > Math.max(diskMs, networkMs)
      ? `Small writes are limited by the processors or by other load: a write takes ${milliseconds(client?.latencyMs ?? 0)}, and the disks account for only ${milliseconds(diskMs)} of that time.`
      : networkMs > diskMs
        ? `Small writes are limited by the network, where a round trip takes ${milliseconds(networkMs / 2)}.`
        : `Small writes are limited by the disks, which complete ${perSecond(diskMs)} synchronous writes a second.`;
  const byNode = [...Map.groupBy(disks, ({ node }) => node).values()];
  const nodeRate = Math.min(...byNode.map((own) => own.reduce((sum, disk) => sum + disk.bytesPerSecond, 0)));
  const linkRate = Math.min(...links.map(({ bytesPerSecond }) => bytesPerSecond));
  const large =
    linkRate < nodeRate
      ? `For large writes, the network (${megabytesPerSecond(linkRate)}) is slower than the disks of a host (${megabytesPerSecond(nodeRate)}).`
      : `For large writes, the limit is the speed of one host's disks (${megabytesPerSecond(nodeRate)}).`;
  return [`No disk or link is much slower than the others. ${small}`, large];
}

const latencyOf = (parts: readonly { readonly latencyMs: number }[]): number =>
  median(parts.map(({ latencyMs }) => latencyMs));
const rateOf = (parts: readonly { readonly bytesPerSecond: number }[]): number =>
  median(parts.map(({ bytesPerSecond }) => bytesPerSecond));
