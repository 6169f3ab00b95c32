import { z } from "zod";
import type { PlacedReport } from "#api/contract/services.ts";
import type { Shape } from "#api/contract/shape.ts";
import { daemonBody, kinds } from "#control/decisions.ts";
import { desiredFingerprint } from "#control/services/own-settings.ts";
import type { Deployed } from "#control/services/placed-daemons.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { outdatedReason } from "#health/stored-sentences.ts";
import { mayRun, say } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { MemberWork } from "../define-job.ts";
import { isAlive, type NamedMember } from "../member/cluster-report.ts";
import type { MemberContext } from "../member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "../member/member-roles.ts";
import { addressIn } from "../network/interface-facts.ts";
import { waitAtMost } from "../wait-at-most.ts";
import { awaitedHosts, type IsAwaited } from "./awaited-hosts.ts";
import {
  isFailing,
  placedOn,
  placedReport,
  specOf,
  virtualIpHolders,
  waitsForStorage,
} from "./placed-report.ts";
import { retryRequester } from "./retry-request.ts";

/** How long a job waits. After the timeout the desired state remains, and the leader keeps working towards it. */
export const placementTimeoutMs = 300_000;
/** How long a job waits for a daemon's reported failure to clear. A daemon can exit once while it is deployed. */
const factsTimeoutMs = 5_000;

/** Whether exactly the desired daemons are deployed. Offline members are not waited for. */
function isSettled(
  cluster: KnowsMembers & Pick<MemberContext, "addressesOf">,
  kind: ServiceKind,
  isAwaited: IsAwaited,
): boolean {
  const spec = specOf(cluster, kind);
  const hosts = placedOn(cluster, kind);
  const placed = hosts.filter(([, one]) => one !== undefined);
  if (spec === null) return placed.length === 0;
  const isTarget = ({ id }: NamedMember): boolean => spec.targets.includes(id);
  const zones = cluster.document.view().labels;
  const serves = ({ id }: NamedMember, one: Deployed<unknown> | undefined): boolean =>
    one !== undefined &&
    !one.open &&
    kind.fingerprint(one.config) === desiredFingerprint(kind, spec, id, one.body);
  if (hosts.some(([member, one]) => isTarget(member) && isAwaited(member.id) && !serves(member, one)))
    return false;
  const holders = kind.followsVirtualIp?.(spec) ? virtualIpHolders(cluster) : [];
  if (holders.length > 0 && !placed.some(([{ id }]) => holders.includes(id))) return false;
  const network = kind.requiredNetwork?.(spec);
  const eligible = hosts.filter(
    ([member]) =>
      isAwaited(member.id) &&
      (isTarget(member) || spec.zone === undefined || zones[member.id]?.zone === spec.zone) &&
      (network === undefined || addressIn(cluster.addressesOf(member.id), network) !== null),
  );
  const targets = hosts.filter(([member]) => isTarget(member)).length;
  const desired = Math.max(spec.count, targets);
  const others = placed.filter(([member]) => !isTarget(member)).length;
  const serving = hosts.filter(([member, one]) => serves(member, one)).length;
  return serving >= Math.min(desired, eligible.length) && others <= Math.max(0, desired - targets);
}

/** What a job waits for: that a service reaches its desired state, or that the members in `off` no longer run it. */
export const serviceWait = z.object({
  service: z.string(),
  /** The journal's revision when the operator made the request. Failed deployments from before it are ignored. */
  after: z.number(),
  off: z.array(z.custom<PeerId>(isPeerId)).optional(),
});
export type ServiceWait = Shape<typeof serviceWait>;

/**
 * Waits until the service has its desired state, and for the restarts that this causes. Throws SERVICE_REFUSED if a
 * host refuses the service, DEADLINE_EXCEEDED.
 */
export async function waitForService(
  { service, after, off }: ServiceWait,
  tools: MemberWork,
): Promise<PlacedReport> {
  const { cluster, daemon } = tools;
  const kind = cluster.deps.cephNode.kinds.service(service);
  const isAwaited = awaitedHosts(cluster);
  const isDone = (): boolean =>
    off === undefined
      ? isSettled(cluster, kind, isAwaited)
      : placedOn(cluster, kind).every(([{ id }, one]) => one === undefined || !off.includes(id));
  const end = performance.now() + placementTimeoutMs;
  const requestRetry = retryRequester(cluster);
  // Stop waiting if the service needs storage and no OSD is up, because that lasts until the operator adds a disk.
  while (!isDone() && !waitsForStorage(cluster, kind)) {
    const refused = off === undefined ? refusalSince(cluster, kind, after) : null;
    if (refused !== null) {
      throw new MicrocephError("SERVICE_REFUSED", `${service}: ${refused}`, { data: { service } });
    }
    if (performance.now() > end) {
      const open = placedReport(cluster, kind).nodes.filter(({ state }) => state !== "placed");
      const names = open.map(({ node }) => node).join(", ") || "offline members";
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `timed out waiting for ${service} on ${names} (${progressOf(cluster, kind)}); the change continues in the background`,
        { hint: say`to see the cause, ${mayRun("explain", { subject: service })}` },
      );
    }
    requestRetry();
    tools.report(20, progressOf(cluster, kind));
    await daemon.events.next(tools.signal, 500);
  }
  await daemon.awaitRestarts({ service, after, off }, tools);
  await waitAtMost(factsTimeoutMs, () => !hasFailingDaemon(cluster, kind), tools);
  return placedReport(cluster, kind);
}

function hasFailingDaemon(cluster: KnowsMembers, kind: ServiceKind): boolean {
  const { nodes } = cluster.document.view();
  return placedOn(cluster, kind).some(
    ([{ id, alive }, deployed]) => alive && deployed !== undefined && isFailing(nodes[id], kind),
  );
}

/**
 * The reason why a deployment of this service to an online member was abandoned; null if there is no such deployment.
 * Only decisions that were opened after the journal revision `after` count.
 */
function refusalSince(cluster: KnowsMembers, kind: ServiceKind, after: number): string | null {
  for (const { kind: decision, state, openedNumber, body, reason, agent } of cluster.journal.entries()) {
    if (decision !== kinds.daemon || state !== "abandoned" || openedNumber.revision <= after) continue;
    // A new host can itself change the configuration, because a certificate must list its address.
    if (reason === outdatedReason) continue;
    const isOnline = agent !== null && isAlive(cluster, agent);
    if (daemonBody.parse(body).type === kind.type && isOnline) return reason;
  }
  return null;
}

function progressOf(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "cephView" | "publicAddress">,
  kind: ServiceKind,
): string {
  const { wanted, nodes } = placedReport(cluster, kind);
  if (wanted === null) return "stopping the service";
  const open = nodes.filter(({ state }) => state === "being placed").map(({ node }) => node);
  return open.length === 0 ? "choosing a member" : `starting on ${open.join(", ")}`;
}
