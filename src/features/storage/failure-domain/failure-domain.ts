import type { z } from "zod";
import type { Outlook } from "#api/contract/outlook.ts";
import type { Draft, Shape } from "#api/contract/shape.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { applyChanges } from "#ceph/placement/changes.ts";
import { hostGroupTypes } from "#ceph/placement/host-place.ts";
import { summarize } from "#ceph/placement/obstacles.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { planDomains } from "#ceph/plan/class-domains.ts";
import { crushSettings, type DomainSpec, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import {
  bucketsOf,
  type CrushStep,
  isNarrower,
  minDomains,
  ourRules,
  twoHostRule,
} from "#ceph/plan/failure-domain.ts";
import { isOurRack } from "#ceph/plan/topology.ts";
import {
  type CrushChange,
  estimateCrushChange,
  type MovedData,
  modelChanges,
} from "#control/crush/crush-estimate.ts";
import { type CrushState, leavingOsds, readCrush, stayingOsds } from "#control/crush/crush-facts.ts";
import { defaultRuleName } from "#control/crush/pool-layout.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { shellWord } from "#ids/shell-word.ts";
import { defineJob, type JobKind } from "#node/define-job.ts";
import { type NamedMember, namedMembers, namesByHandle } from "#node/member/cluster-report.ts";
import { expectedRoles, readMetadataServers } from "#node/member/expected-roles.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  Forecasts,
  KnowsMembers,
  PredictsPlacement,
  ReadsDocument,
  RunsCephCommands,
  WritesDocument,
} from "#node/member/member-roles.ts";
import { outlookOf } from "#node/outlook.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { allowedMoveBytes, isFreeStep, requireConsent } from "./consent.ts";
import {
  type FailureDomainReport,
  failureDomainEndpoints,
  type failureDomainPlanRequest,
  type failureDomainRequest,
  type Zone,
  type ZoneReply,
  type zoneRequest,
} from "./contract.ts";
import { afterMoves, pendingMoves, zoneOf } from "./pending-moves.ts";

/** Milliseconds for each command of a job, which asks Ceph what would move. */
const callMs = 30_000;

/** A job of the failure domain or of zones. */
function domainJob<Request extends z.ZodType, Result extends z.ZodType>(
  kind: string,
  { body: request, result }: { readonly body: Request; readonly result: Result },
  run: (cluster: MemberContext, asked: Shape<Request>, call: CallOptions) => Promise<Shape<Result>>,
): JobKind<Draft<Request>, Shape<Result>> {
  return defineJob({
    kind,
    request,
    result,
    needs: "member",
    run: (asked, { cluster, report, signal }) => {
      report(10, "estimating the data movement");
      return run(cluster, asked, { deadlineMs: callMs, signal });
    },
  });
}

export const planDomainJob = domainJob(
  "failure-domain.plan",
  failureDomainEndpoints.planFailureDomain,
  planDomain,
);
export const setDomainJob = domainJob(
  "failure-domain.set",
  failureDomainEndpoints.setFailureDomain,
  setDomain,
);
export const setZoneJob = domainJob("zone.set", failureDomainEndpoints.setZone, setZone);

/** The job of `cluster failure-domain show` and `plan`: changes nothing. */
async function planDomain(
  cluster: KnowsMembers & Forecasts,
  { level }: Shape<typeof failureDomainPlanRequest>,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const kept = parseDomainSpec(cluster.document.view().settings[crushSettings.spec]);
  const spec = level === undefined ? kept : { level, downgrade: true };
  return { ...(await plan(cluster, spec, call)), wish: kept.level };
}

/** The job of `cluster failure-domain set`: the request goes into the document, the holder of the lease acts on it. */
async function setDomain(
  cluster: KnowsMembers & WritesDocument & Forecasts,
  { level, confirmDowngrade, consent, dryRun }: Shape<typeof failureDomainRequest>,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const spec: DomainSpec = { level, downgrade: confirmDowngrade };
  const planned = await plan(cluster, spec, call);
  if (planned.defaultRule === twoHostRule) {
    throw new MicrocephError(
      "OSD_NEEDED",
      "only two hosts have disks, so new pools keep two replicas on each; the failure domain can be set when a third host has a disk",
    );
  }
  if (planned.current === null) {
    throw new MicrocephError(
      "RULE_NOT_OURS",
      `The default CRUSH rule ${planned.defaultRule ?? "(Ceph's own)"} is not managed by MicroCeph`,
    );
  }
  if (level !== "auto" && !confirmDowngrade && isNarrower(level, planned.current)) {
    throw new MicrocephError(
      "DOWNGRADE_UNCONFIRMED",
      `${level} is a narrower failure domain than ${planned.current}: copies would no longer be on different ${planned.current}s`,
      { hint: "To accept this, run the command again with --force. Nothing was changed." },
    );
  }
  // With `auto`, the leader waits until the change is possible.
  if (level !== "auto")
    refuseObstacles(`the failure domain cannot be changed to ${level}`, planned.obstacles);
  if (planned.next !== null && planned.next.moved.bytes > planned.allowedBytes)
    requireConsent(cluster, planned.next.moved, { consent, dryRun });
  if (dryRun) return planned;
  cluster.document.setSetting(crushSettings.spec, JSON.stringify(spec));
  cluster.wake("failure domain");
  return { ...planned, allowedBytes: Math.max(planned.allowedBytes, allowedMoveBytes(cluster)) };
}

/** The job of `cluster zone set` and `unset`. */
async function setZone(
  cluster: KnowsMembers & WritesDocument & Forecasts,
  { node, zone, consent, dryRun }: Shape<typeof zoneRequest>,
  call: CallOptions,
): Promise<ZoneReply> {
  const { id, name, handle } = resolveNode(node, namedMembers(cluster));
  const { moved, obstacles, outlook, racks } = await zoneMoves(cluster, { id, name, handle, zone }, call);
  refuseObstacles(`the zone of ${name} cannot be changed`, obstacles);
  if (outlook?.losses !== undefined && !consent) {
    const message = `with this change of the zone of ${name}, ${summarize(outlook.losses)}`;
    const hint = "To accept this, run the command again with --yes. Nothing was changed.";
    throw new MicrocephError("CONSENT_NEEDED", message, {
      data: { bytes: moved.bytes, copies: moved.copies },
      hint,
    });
  }
  const allowed = requireConsent(cluster, moved, { consent, dryRun });
  const zones = [
    ...new Set(namedMembers(cluster).flatMap((member) => zoneOf(cluster, member.id) ?? [])),
  ].sort();
  const next = racks && { ...racks.step, moved: racks.moved, needsConsent: racks.moved.bytes > allowed };
  const reply = {
    ...{ name, zone, moved },
    ...(zone !== null && !zones.includes(zone) && { existingZones: zones }),
    ...(next && { next }),
  };
  if (dryRun) {
    const final = racks && !next?.needsConsent ? racks.outlook : undefined;
    return { ...reply, ...(outlook && { outlook: { ...outlook, ...final } }) };
  }
  cluster.document.setLabels(id, { zone });
  cluster.wake("zone");
  return reply;
}

/** Zones are known here; where hosts lie now only Ceph can say, and does not have to. */
export async function listZones(
  cluster: KnowsMembers & RunsCephCommands,
  signal: AbortSignal,
): Promise<Zone[]> {
  const ceph = cluster.deps.cephNode.commands;
  const tree = await ceph?.osdTree({ deadlineMs: 1000, signal }).catch(() => null);
  return namedMembers(cluster).map(({ id, name, handle }): Zone => {
    const bucket = tree?.buckets.find((each) => each.type === "host" && each.name === handle);
    return { name, handle, zone: zoneOf(cluster, id), bucket: bucket?.parent ?? null };
  });
}

interface Estimate {
  readonly moved: MovedData;
  readonly obstacles: readonly string[];
  readonly outlook?: Outlook;
}

/** The change to racks that follows a change of zones, estimated together with that change. */
interface RackStep extends Required<Estimate> {
  readonly step: CrushStep;
}

const nothing: Estimate = { moved: { copies: 0, bytes: 0, pools: [] }, obstacles: [] };

async function plan(
  cluster: KnowsMembers & Forecasts,
  spec: DomainSpec,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const state = await readCrush(commandsOf(cluster), call);
  const asked = { wish: spec.level, next: null, allowedBytes: allowedMoveBytes(cluster), obstacles: [] };
  if (typeof state === "string") {
    const reasons = [`${state} up, so no change can be planned yet`];
    return { current: null, defaultRule: null, ...asked, reasons };
  }
  const { defaultRule } = state;
  const osds = stayingOsds(state.osds, cluster.document.view().removals);
  const { current, next, reasons } = planDomains(
    { ...state, osds, spec, names: namesByHandle(cluster), stableMs: Number.POSITIVE_INFINITY },
    { settleMs: 0 },
  );
  const report = { current, defaultRule, ...asked, reasons };
  if (next === null) return report;
  // Hosts that wait for a zone take data as soon as no rule spreads replicas over racks any more.
  const moves =
    next.from === "rack" && next.to !== "rack" ? await releasedHosts(cluster, state, next, call) : [];
  const { moved, obstacles, outlook } = await estimate(cluster, { moves, domain: next }, call);
  if (obstacles.length > 0) return { ...report, reasons: obstacles, obstacles, outlook };
  const allowedBytes = Math.max(asked.allowedBytes, isFreeStep(cluster, next) ? moved.bytes : 0);
  return { ...report, allowedBytes, next: { ...next, moved }, outlook };
}

/** The moves that follow a step away from racks. There are none while another rule still needs the racks. */
async function releasedHosts(
  cluster: KnowsMembers & PredictsPlacement,
  { tree }: CrushState,
  domain: CrushChange["domain"],
  call: CallOptions,
): Promise<CrushChange["moves"]> {
  const maps = await cluster.deps.cephNode.placement.read({ ...call, withoutUsage: true });
  const after = applyChanges(maps, modelChanges(maps, { moves: [], domain }));
  if (hostGroupTypes(after, null).length > 0) return [];
  return pendingMoves(cluster, { buckets: tree.buckets }).filter(({ rack }) => rack === null);
}

/** What is to move when a host goes to a zone, with whatever else is due. Throws OSD_NEEDED if the host needs a zone. */
async function zoneMoves(
  cluster: KnowsMembers & Forecasts,
  { id, name, handle, zone }: Pick<NamedMember, "id" | "name" | "handle"> & { readonly zone: string | null },
  call: CallOptions,
): Promise<Estimate & { readonly racks?: RackStep | undefined }> {
  const tree = await cluster.deps.cephNode.commands?.osdTree(call);
  if (tree === undefined) return nothing;
  if (!tree.osds.some(({ host }) => host !== null)) return nothing;
  const { placement } = cluster.deps.cephNode;
  const maps = await placement.read({ ...call, withoutUsage: true });
  const defaultRule = await defaultRuleName(commandsOf(cluster), call);
  const needsRacks = hostGroupTypes(maps, defaultRule).length > 0;
  const moves = pendingMoves(cluster, { buckets: tree.buckets, needsRacks }, [[handle, zone]]);
  const isInRack = tree.osds.some(({ host, rack }) => host === handle && isOurRack(rack ?? ""));
  if (zone === null && needsRacks && isInRack) {
    const message = `the zone of ${name} cannot be removed: replicas are spread over racks, so every host with disks needs a zone`;
    const hint = `Nothing was changed. Choose another zone with \`microceph cluster zone set ${shellWord(name)} ZONE\`, or first run: microceph cluster failure-domain set host --force`;
    throw new MicrocephError("OSD_NEEDED", message, { hint });
  }
  const { needed } = await readMetadataServers(commandsOf(cluster), maps, call);
  const roles = expectedRoles(cluster, needed, { zone: { peer: id, zone } });
  // The zone of a member without disks concerns only its daemons, so no manager has to report the usage.
  const movesData = moves.some(({ bucket }) => tree.osds.some(({ host }) => host === bucket));
  const change = { moves, domain: null, roles };
  const moving = await estimate(cluster, change, call, movesData ? undefined : maps);
  if (!movesData || moving.obstacles.length > 0) return moving;
  // The prediction covers only existing pools, so it misses a default rule that no pool uses.
  const osds = tree.osds.map((osd) => ({ ...osd, host: osd.host ?? "" }));
  const left = bucketsOf(afterMoves(osds, moves), "rack").size;
  if (defaultRule === ourRules.rack && left < Math.min(minDomains, bucketsOf(osds, "rack").size)) {
    const obstacle = `new pools need disks in ${minDomains} zones, and only ${left} would have disks. First run \`microceph cluster failure-domain set host --force\``;
    return { ...moving, obstacles: [obstacle] };
  }
  return { ...moving, racks: await rackStep(cluster, change, call) };
}

/** Asks the leader's planner whether it will spread replicas over racks once the hosts have moved. */
async function rackStep(
  cluster: ReadsDocument & Forecasts,
  change: CrushChange,
  call: CallOptions,
): Promise<RackStep | undefined> {
  const state = await readCrush(commandsOf(cluster), call);
  if (typeof state === "string") return undefined;
  const { settings, removals } = cluster.document.view();
  const spec = parseDomainSpec(settings[crushSettings.spec]);
  const osds = afterMoves(stayingOsds(state.osds, removals), change.moves);
  const { next: step } = planDomains(
    { ...state, osds, spec, stableMs: Number.POSITIVE_INFINITY },
    { settleMs: 0 },
  );
  if (step?.to !== "rack" || step.from === "rack") return undefined;
  const estimated = await estimate(cluster, { ...change, domain: step }, call);
  return estimated.obstacles.length > 0 ? undefined : { ...estimated, step };
}

async function estimate(
  cluster: ReadsDocument & Forecasts,
  change: CrushChange,
  call: CallOptions,
  known?: PlacementSnapshot,
): Promise<Required<Estimate>> {
  const { placement } = cluster.deps.cephNode;
  const snapshot = known ?? (await readReported(placement, call));
  const leaving = leavingOsds(cluster.document.view().removals);
  const { forecast, losses, ...rest } = await estimateCrushChange(
    placement,
    snapshot,
    change,
    leaving,
    call.signal,
  );
  // Without the usage of the OSDs, the figures of the pools would all be zero.
  const outlook = outlookOf(forecast, losses);
  return { ...rest, outlook: known === undefined ? outlook : { ...outlook, pools: [] } };
}

/** Throws OSD_NEEDED. */
function refuseObstacles(what: string, obstacles: readonly string[]): void {
  if (obstacles.length > 0) throw new MicrocephError("OSD_NEEDED", `${what}: ${summarize(obstacles)}`);
}
