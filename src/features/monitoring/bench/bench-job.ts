import type { ForwardRequest } from "#api/handlers.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { networksOf } from "#node/member/cluster-facts.ts";
import { type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { checkBenchable, choosePool, linkPairs } from "./bench-plan.ts";
import { bottlenecks, suspectDisks, suspectLinks } from "./bottleneck.ts";
import {
  type BenchReport,
  benchEndpoints,
  benchRequest,
  type DiskResult,
  diskFigures,
  type LinkResult,
  linkFigures,
  type Network,
} from "./contract.ts";
import { objectBudget } from "./measure-client.ts";
import { Performance } from "./performance.ts";

interface Figures {
  readonly latencyMs: number;
  readonly bytesPerSecond: number;
}

/** Measures one part, and returns null if that fails. `share` is the finished share of the work, from 0 to 1. */
type Measurement<Result> = (share: number) => Promise<Result | null>;

/** The share of the progress that is shown for the first round. */
const firstRound = 0.8;

/**
 * Measures one part at a time, because disks can share a controller and links share a switch. The suspects are then
 * measured again and keep their better figures, because other load can make a part look slower, but never faster.
 */
export async function measureParts<Result extends Figures>(
  measurements: readonly Measurement<Result>[],
  suspectsAmong: (results: readonly Result[]) => readonly Result[],
): Promise<Result[]> {
  const parts: { readonly measure: Measurement<Result>; result: Result }[] = [];
  for (const [index, measure] of measurements.entries()) {
    const result = await measure((firstRound * index) / measurements.length);
    if (result !== null) parts.push({ measure, result });
  }
  const suspects = suspectsAmong(parts.map(({ result }) => result));
  for (const [index, part] of parts.filter(({ result }) => suspects.includes(result)).entries()) {
    const first = part.result;
    const second = (await part.measure(firstRound + ((1 - firstRound) * index) / suspects.length)) ?? first;
    part.result = {
      ...first,
      latencyMs: Math.min(first.latencyMs, second.latencyMs),
      bytesPerSecond: Math.max(first.bytesPerSecond, second.bytesPerSecond),
    };
  }
  return parts.map(({ result }) => result);
}

const callMs = 35_000;

export const benchJob = defineJob({
  kind: "bench",
  request: benchRequest,
  result: benchEndpoints.bench.result,
  needs: "ceph",
  cancellable: true,
  run: ({ pool }, work) => runBench(pool, work),
});

async function runBench(requestedPool: string | undefined, work: CephWork): Promise<BenchReport> {
  const { ceph, cluster, daemon, signal } = work;
  const call = { deadlineMs: callMs, signal };
  const status = await ceph.status(call);
  checkBenchable(status);
  const pool = choosePool(await ceph.pools(call), requestedPool);
  const members = namedMembers(cluster)
    .filter(({ id }) => id === cluster.self || osdsOf(cluster, id).length > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const online = members.filter(({ alive }) => alive);
  const warnings = members.flatMap(({ name, alive }) =>
    alive ? [] : [`${name} was not measured: it is offline.`],
  );
  if (status.recovery !== undefined)
    warnings.push("Ceph is moving data, which slows everything down until the move has finished.");

  /** A part that cannot be measured becomes a warning, so that the other results are still shown. */
  const attempt = async <T>(
    progress: number,
    subject: string,
    measure: () => Promise<T>,
  ): Promise<T | null> => {
    if (work.isCancelled?.()) throw new MicrocephError("CANCELLED", "the benchmark was cancelled");
    work.report(Math.round(progress), `measuring ${subject}`);
    try {
      return await measure();
    } catch (error) {
      signal.throwIfAborted();
      warnings.push(`Could not measure ${subject}: ${messageOf(error)}`);
      return null;
    }
  };
  const post = (peer: PeerId, request: ForwardRequest): Promise<Json> =>
    askMember(cluster, peer, request, call);

  const osds = online.flatMap((member) =>
    osdsOf(cluster, member.id).map(({ osd, path }) => ({ member, osd, path })),
  );
  const disks = await measureParts<DiskResult>(
    osds.map(
      ({ member, osd, path }) =>
        (share) =>
          attempt(40 * share, `osd.${osd} on ${member.name}`, async () => {
            const figures = diskFigures.parse(await post(member.id, requestFor("benchDisk", { osd })));
            return { osd, node: member.name, path, ...figures };
          }),
    ),
    suspectDisks,
  );

  const networks = networksOf(cluster.journal.entries());
  const hasClusterNetwork = (networks?.clusterNetwork ?? networks?.publicNetwork) !== networks?.publicNetwork;
  const pairsIn = (network: Network, some: readonly NamedMember[]) =>
    linkPairs(some).map(([from, to]) => ({ network, from, to }));
  const hosts = online.filter(({ id }) => osdsOf(cluster, id).length > 0);
  const pairs = [...pairsIn("public", online), ...(hasClusterNetwork ? pairsIn("cluster", hosts) : [])];
  const links = await measureParts<LinkResult>(
    pairs.map(
      ({ network, from, to }) =>
        (share) =>
          attempt(40 + 35 * share, `the ${network} network from ${from.name} to ${to.name}`, async () => {
            const figures = linkFigures.parse(
              await post(from.id, requestFor("benchLink", { to: to.id, network })),
            );
            return { from: from.name, to: to.name, network, ...figures };
          }),
    ),
    suspectLinks,
  );

  const node = members.find(({ id }) => id === cluster.self)?.name ?? cluster.handle;
  const client = await attempt(75, "a client's view", async () => {
    if (pool === null) throw new MicrocephError("POOL_NEEDED", "the cluster has no pool");
    const objects = objectBudget(status.bytes.available);
    return { node, ...(await daemon.resident(Performance).clientBench.measure(pool, objects, signal)) };
  });
  return { disks, links, client, bottlenecks: bottlenecks({ disks, links, client }), warnings };
}
