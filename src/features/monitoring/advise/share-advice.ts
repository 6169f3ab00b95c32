import { isMicrocephError } from "#errors/microceph-error.ts";
import { planShareErasure } from "#features/access/shares/share-erasure.ts";
import { readShares } from "#features/storage/share-volumes/readings.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { worthwhileGain } from "./advise.ts";
import type { Recommendation } from "./contract.ts";

const timeoutMs = 15_000;

/** The advice runs the command's own plan, so its figures describe the present disks and the data on them. */
async function erasureFor(
  cluster: MemberContext,
  fs: string,
  shares: readonly Share[],
  signal: AbortSignal,
): Promise<Recommendation[]> {
  const { pool, storage, consequence } = await planShareErasure(cluster, fs, "auto", signal);
  const forecastOf = (name: string | undefined) => storage.forecast.pools.find((one) => one.name === name);
  const writableIn = (name: string | undefined): number =>
    forecastOf(name)?.writableBytes ?? Number.POSITIVE_INFINITY;
  const spansZones = (name: string | undefined): boolean => forecastOf(name)?.failureDomain === "rack";
  const subvolumes = await readShares(cluster.deps.cephNode, shares, { deadlineMs: timeoutMs, signal });
  const gaining = shares
    .map(({ name }, index) => ({ name, present: subvolumes[index]?.pool }))
    // More space is no reason to give up surviving the failure of a zone.
    .filter(({ present }) => spansZones(pool) || !spansZones(present))
    .map(({ name, present }) => ({ name, now: writableIn(present) }))
    .filter(({ now }) => writableIn(pool) > now * worthwhileGain);
  if (gaining.length === 0) return [];
  const before = formatBytes(Math.max(...gaining.map(({ now }) => now)));
  return [
    {
      topic: "pools",
      text: `With erasure coding, the free space holds ${formatBytes(writableIn(pool))} of new files in shares instead of ${before}. Small writes are slower. ${consequence}`,
      commands: gaining.map(({ name }) => `microceph share set ${shellWord(name)} --erasure auto --yes`),
    },
  ];
}

/** Recommends erasure coding for the shares whose new files would gain from it. */
export async function shareRecommendations(cluster: MemberContext): Promise<Recommendation[]> {
  const byFileSystem = Map.groupBy(sharesOf(cluster.document.view().services), ({ fs }) => fs);
  const signal = AbortSignal.timeout(timeoutMs);
  const lists = [...byFileSystem].map(([fs, shares]) =>
    erasureFor(cluster, fs, shares, signal).catch((error: unknown) => {
      // The command would be refused in the same way, or would not finish now.
      if (!isMicrocephError(error) && !signal.aborted) throw error;
      return [];
    }),
  );
  return (await Promise.all(lists)).flat();
}
