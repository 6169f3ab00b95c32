import { crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { minDomains } from "#ceph/plan/failure-domain.ts";
import { followingPools } from "#control/crush/copy-records.ts";
import { mayEnterTwoHosts } from "#control/crush/pool-layout.ts";
import { protectionRises } from "#features/storage/pools/layout-decisions.ts";
import { layoutContextOf } from "#features/storage/pools/pool-target.ts";
import type { Feature, Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { CapacityWatch, memberWatchOf } from "./capacity-watch.ts";
import { capacityEndpoints } from "./contract.ts";
import { endAllRaises, endDueRaises, raiseFullRatio, readRaises } from "./full-ratio.ts";
import { type AddedDisk, planGain } from "./gain.ts";
import { keepHolds } from "./holds/reconciler.ts";
import { emptyEntry } from "./holds/records.ts";
import { parseNewDisks } from "./new-disk.ts";

const deadlineMs = 10_000;

/** Every member ends raises that are due, so it does not matter which member began one or which member leads. */
const restoreFullRatio: ReconcilerFactory = (member) => {
  // A raise changes the OSD map, so nothing needs checking until its epoch changes.
  let epochWithoutRaise: number | null = null;
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, deps } = member;
    const { osdEpoch } = cephView;
    if (!cephView.answers || (osdEpoch !== null && osdEpoch === epochWithoutRaise)) return;
    const ceph = commandsOf(member);
    if ((await readRaises(ceph, { deadlineMs, signal })).length === 0) {
      epochWithoutRaise = osdEpoch;
      return;
    }
    const { ratio } = await endDueRaises(ceph, deps.now(), { deadlineMs, signal });
    if (ratio === null) return;
    deps.log.info({ ratio }, "restored Ceph's full ratio");
    cephView.refresh();
  };
  return [{ triggers: [], failureMessage: "could not check whether the full ratio must be restored", run }];
};

const planCapacity: Handler<"planCapacity"> = async ({ add }, { daemon, cluster, signal }) => {
  const members = namedMembers(cluster);
  const disks = parseNewDisks(add).map(
    ({ node, bytes, deviceClass }): AddedDisk => ({
      kind: "add-osd",
      host: resolveNode(node, members).handle,
      sizeBytes: bytes,
      ...(deviceClass !== null && { deviceClass }),
    }),
  );
  const watch = memberWatchOf(daemon);
  const { level } = parseDomainSpec(cluster.document.view().settings[crushSettings.spec]);
  const reading = await watch.read(false, signal);
  const rising = protectionRises(cluster) && {
    pools: await followingPools(commandsOf(cluster), reading.snapshot.pools, { deadlineMs, signal }),
    mayUseTwoHosts: members.length >= minDomains && mayEnterTwoHosts(layoutContextOf(cluster)),
  };
  const facts = {
    reading,
    ...(rising && { rising }),
    live: watch.liveFacts(),
    isDomainAutomatic: level !== "osd",
  };
  return planGain(cluster.deps.cephNode.placement, facts, disks, signal);
};

/** What the cluster survives, how much it can still store, and the way out of a full cluster. */
export const feature: Feature<typeof capacityEndpoints> = {
  endpoints: capacityEndpoints,
  entries: [emptyEntry],
  resident: CapacityWatch,
  reconcilers: (member) => [...restoreFullRatio(member), ...keepHolds(member)],
  conditions: (node) => node.resident(CapacityWatch).member?.assessment().findings ?? [],
  handlers: {
    capacity: async ({ cached }, { daemon }) => {
      const watch = memberWatchOf(daemon);
      return (await (cached ? watch.cached() : watch.renewed())).report;
    },
    planCapacity,
    raiseFullRatio: async ({ seconds, confirmed }, { ceph, cluster, signal }) => {
      const until = new Date(cluster.deps.now() + seconds * 1000).toISOString();
      const { original, raised } = await raiseFullRatio(ceph, { until, confirmed }, { deadlineMs, signal });
      cluster.cephView.refresh();
      return { original, raised, until };
    },
    restoreFullRatio: async (_, { ceph, cluster, signal }) => {
      const result = await endAllRaises(ceph, { deadlineMs, signal });
      cluster.cephView.refresh();
      return result;
    },
  },
};
