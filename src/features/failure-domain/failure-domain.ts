import type { z } from "zod";
import type { Draft, Shape } from "../../api/contract/shape.ts";
import type { CallOptions } from "../../ceph/command/commands.ts";
import { allowedBytes, crushSettings, type DomainSpec, parseDomainSpec } from "../../ceph/plan/crush-spec.ts";
import { isNarrower, planFailureDomain } from "../../ceph/plan/failure-domain.ts";
import { planTopology } from "../../ceph/plan/topology.ts";
import { type CrushChange, estimateMoves, type MovedData } from "../../control/crush-estimate.ts";
import { readCrush, stayingOsds } from "../../control/crush-facts.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import { defineJob, type JobKind } from "../../node/define-job.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { resolveNode } from "../../node/resolve-node.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { runProgram } from "../../process/run-program.ts";
import {
  type FailureDomainReport,
  failureDomainPlanRequest,
  failureDomainRequest,
  type Zone,
  type ZoneReply,
  zoneRequest,
} from "./contract.ts";
import { crushOptions } from "./planner.ts";

/** How long a consent to move data holds, milliseconds. */
const consentMs = 86_400_000;
/** A consent is a little larger than the estimate: data is written while it is carried out. */
const consentMargin = 1.5;
const consentFloorBytes = 2 ** 30;

/** Milliseconds for each command of a job, which asks Ceph what would move. */
const callMs = 30_000;

/** A job of the failure domain or of zones. */
function domainJob<Request extends z.ZodType>(
  kind: string,
  request: Request,
  run: (cluster: MemberContext, asked: Shape<Request>, call: CallOptions) => Promise<object>,
): JobKind<Draft<Request>> {
  return defineJob({
    kind,
    request,
    needs: "member",
    run: (asked, { cluster, report, signal }) => {
      report(10, "estimating the data movement");
      return run(cluster, asked, { deadlineMs: callMs, signal });
    },
  });
}

export const planDomainJob = domainJob("failure-domain.plan", failureDomainPlanRequest, planDomain);
export const setDomainJob = domainJob("failure-domain.set", failureDomainRequest, setDomain);
export const setZoneJob = domainJob("zone.set", zoneRequest, setZone);

/** The job of `cluster failure-domain show` and `plan`: changes nothing. */
async function planDomain(
  cluster: MemberContext,
  { level }: Shape<typeof failureDomainPlanRequest>,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const kept = parseDomainSpec(cluster.document.view().settings[crushSettings.spec]);
  const spec = level === undefined ? kept : { level, downgrade: true };
  return { ...(await plan(cluster, spec, call)), wish: kept.level };
}

/** The job of `cluster failure-domain set`: the request goes into the document, the holder of the lease acts on it. */
async function setDomain(
  cluster: MemberContext,
  { level, confirmDowngrade, consent }: Shape<typeof failureDomainRequest>,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const spec: DomainSpec = { level, downgrade: confirmDowngrade };
  const planned = await plan(cluster, spec, call);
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
    );
  }
  if (planned.next !== null) agree(cluster, planned.next.moved, consent);
  cluster.document.setSetting(crushSettings.spec, JSON.stringify(spec));
  cluster.wake("failure domain");
  return { ...planned, allowedBytes: allowed(cluster) };
}

/** The job of `cluster zone set` and `unset`. */
async function setZone(
  cluster: MemberContext,
  { node, zone, consent }: Shape<typeof zoneRequest>,
  call: CallOptions,
): Promise<ZoneReply> {
  const { id, name, handle } = resolveNode(node, namedMembers(cluster));
  const moved = await zoneMoves(cluster, { handle, zone }, call);
  agree(cluster, moved, consent);
  cluster.document.setLabels(id, { zone });
  cluster.wake("zone");
  return { name, zone, moved };
}

/** Zones are known here; where hosts lie now only Ceph can say, and does not have to. */
export async function listZones(cluster: MemberContext, signal: AbortSignal): Promise<Zone[]> {
  const ceph = cluster.deps.cephNode.commands;
  const tree = await ceph?.osdTree({ deadlineMs: 1000, signal }).catch(() => null);
  return namedMembers(cluster).map(({ id, name, handle }): Zone => {
    const bucket = tree?.buckets.find((each) => each.type === "host" && each.name === handle);
    return { name, handle, zone: zoneOf(cluster, id), bucket: bucket?.parent ?? null };
  });
}

const nothing: MovedData = { copies: 0, bytes: 0, pools: [] };

async function plan(
  cluster: MemberContext,
  spec: DomainSpec,
  call: CallOptions,
): Promise<FailureDomainReport> {
  const state = await readCrush(commandsOf(cluster), call);
  const asked = { wish: spec.level, next: null, allowedBytes: allowed(cluster) };
  if (typeof state === "string") {
    const reasons = [`${state} up: nothing can be planned yet`];
    return { current: null, defaultRule: null, ...asked, reasons };
  }
  const { defaultRule, pools, nearfullRatio } = state;
  const osds = stayingOsds(state.osds, cluster.document.view().removals);
  const { current, next, reasons } = planFailureDomain(
    { defaultRule, pools, osds, spec, stableMs: Number.POSITIVE_INFINITY },
    { settleMs: 0, nearfullRatio },
  );
  const step = next && { ...next, moved: await estimate(cluster, { moves: [], domain: next.to }, call) };
  return { current, defaultRule, ...asked, next: step, reasons };
}

/** What is to move when a host goes to a zone, with whatever else is due. */
async function zoneMoves(
  cluster: MemberContext,
  { handle, zone }: { readonly handle: string; readonly zone: string | null },
  call: CallOptions,
): Promise<MovedData> {
  const tree = await cluster.deps.cephNode.commands?.osdTree(call);
  if (tree === undefined) return nothing;
  const zones = new Map(namedMembers(cluster).map((member) => [member.handle, zoneOf(cluster, member.id)]));
  zones.set(handle, zone);
  const { moves } = planTopology(
    { buckets: tree.buckets, zones, formerHosts: new Set(), stableMs: Number.POSITIVE_INFINITY },
    0,
  );
  return moves.length === 0 ? nothing : estimate(cluster, { moves, domain: null }, call);
}

function estimate(cluster: MemberContext, change: CrushChange, call: CallOptions): Promise<MovedData> {
  const ceph = commandsOf(cluster);
  return estimateMoves({ ceph, run: runProgram, folder: cluster.deps.cephNode.deps.paths.run }, change, call);
}

/** Throws CONSENT_NEEDED when more would move than may without being asked; a consent is kept for a day. */
function agree(cluster: MemberContext, moved: MovedData, consent: boolean): void {
  if (moved.bytes <= allowed(cluster)) return;
  if (!consent) {
    throw new MicrocephError(
      "CONSENT_NEEDED",
      `About ${moved.bytes} bytes in ${moved.copies} copies of placement groups would move`,
      { data: { bytes: moved.bytes, copies: moved.copies } },
    );
  }
  const bytes = Math.ceil(moved.bytes * consentMargin) + consentFloorBytes;
  const until = new Date(cluster.deps.now() + consentMs).toISOString();
  cluster.document.setSetting(crushSettings.consent, JSON.stringify({ bytes, until }));
}

function allowed(cluster: MemberContext): number {
  const consent = cluster.document.view().settings[crushSettings.consent];
  return allowedBytes(crushOptions.freeMoveBytes, consent, cluster.deps.now());
}

function zoneOf(cluster: MemberContext, peer: PeerId): string | null {
  return cluster.document.view().labels[peer]?.zone ?? null;
}
