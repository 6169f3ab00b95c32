import type { Handle, PeerId } from "#ids/ids.ts";
import { initialFormat } from "#version/formats.ts";
import { fingerprintWords } from "../identity/fingerprint.ts";
import type {
  AdmissionFacts,
  AdmissionMode,
  AdmissionPlan,
  AdmissionStep,
  Conflict,
  PendingNode,
  Reservation,
} from "./admission-facts.ts";
import { chooseHandle } from "./handle-choice.ts";
import { mergeReports, type SeenNode } from "./merge-reports.ts";

/** An approval expires after this time, because it is meant for a node that is on the network now. */
export const approvalLifetimeMs = 24 * 3_600_000;
/** The delay before a node that refused a claim is claimed again. */
export const refusalBackoffMs = 60_000;
/**
 * The leader abandons a node's admission if no member sees the node and the admission was reserved at least this long
 * ago.
 */
export const unseenMs = 600_000;
/** The maximum number of concurrent admissions, so that a rack of booting nodes does not flood the journal. */
export const maxReservations = 8;

const routineWaits = {
  windowClosed: "the node's join window is closed: run `microceph mesh join` on that node to open it",
  closed: "admission is closed",
  unapproved: "waiting for approval: run `microceph mesh approve`",
  queued: "other nodes are being admitted first",
} as const;

const tooOld =
  "the node's version is too old for the format of this cluster: upgrade MicroCeph Mesh on that node";

/**
 * Returns the reason why a node is waiting, if the reason is unusual. Returns undefined if the node is waiting only for
 * its join window, for the admission mode or an approval, or for other admissions to finish.
 */
export function obstacleOf({ stage, reason }: Pick<PendingNode, "stage" | "reason">): string | undefined {
  return stage === "waiting" && !Object.values<string>(routineWaits).includes(reason) ? reason : undefined;
}

/**
 * Returns the admission mode that is in effect at the time `now`. The mode `auto` turns into `approve` once its end
 * time (`until`) has passed.
 */
export function effectiveMode(
  admission: { readonly mode: AdmissionMode; readonly until: number | null },
  now: number,
): AdmissionMode {
  const over = admission.until !== null && now >= admission.until;
  return admission.mode === "auto" && over ? "approve" : admission.mode;
}

/**
 * Plans the leader's next steps for the discovered nodes, and lists those nodes for `mesh status`. This function is
 * pure.
 */
export function planAdmission(facts: AdmissionFacts): AdmissionPlan {
  const seen = mergeReports(facts);
  const draft: Draft = {
    steps: [],
    pending: [],
    conflicts: otherClusters(seen, facts),
    handles: new Set([
      ...facts.journal.handlesEverGiven,
      ...facts.journal.reservations.map(({ handle }) => handle),
    ]),
    free: maxReservations - facts.journal.reservations.length,
  };
  const reserved = new Set(facts.journal.reservations.map(({ peer }) => peer));
  for (const reservation of facts.journal.reservations) {
    planReservation(draft, facts, reservation, seen.get(reservation.peer));
  }
  for (const node of seen.values()) {
    if (reserved.has(node.peer)) continue;
    const member = facts.journal.members.get(node.peer);
    if (member !== undefined) planMember(draft, facts, node, member);
    else planNonMember(draft, facts, node);
  }
  return { steps: draft.steps, pending: draft.pending, conflicts: draft.conflicts };
}

interface Draft {
  readonly steps: AdmissionStep[];
  readonly pending: PendingNode[];
  readonly conflicts: Conflict[];
  readonly handles: Set<string>;
  free: number;
}

function planReservation(
  draft: Draft,
  facts: AdmissionFacts,
  reservation: Reservation,
  node: SeenNode | undefined,
): void {
  const { entry, peer, handle, openedNumber } = reservation;
  const abandonReason = reasonToAbandon(facts, reservation, node);
  if (abandonReason !== undefined) {
    draft.steps.push({ do: "abandon", entry, peer, reason: abandonReason });
    return;
  }
  const held = node !== undefined && holdsOurClaim(node, facts) && node.report.claim?.entry === entry;
  if (held || facts.outcomes.get(entry)?.outcome === "accepted") {
    const isOutdated = node?.report.state === "fresh";
    draft.steps.push({ do: "close", entry, peer, handle, ...(isOutdated && { admitVia: node.via }) });
    if (node) addPending(draft, facts, node, "claimed", "has accepted the cluster's invitation to join");
    return;
  }
  if (node === undefined) return;
  draft.steps.push({ do: "claim", peer, via: node.via, entry, number: openedNumber });
  const code = facts.refusals.get(peer)?.code;
  if (code === "bad-proof")
    addPending(draft, facts, node, "waiting", `the node refused to join: ${refusalText(code)}`);
  else addPending(draft, facts, node, "reserved", "is being claimed");
}

/** Why the leader must abandon a node's reserved admission, or undefined if the admission may still succeed. */
function reasonToAbandon(
  facts: AdmissionFacts,
  { entry, peer, openedAt }: Reservation,
  node: SeenNode | undefined,
): string | undefined {
  if (facts.journal.tombstones.has(peer)) return "a node with this ID was removed from the cluster earlier";
  if (facts.verdicts.get(peer)?.verdict === "deny") return "an operator denied the node";
  if (node !== undefined && isTooOld(node, facts)) return tooOld;
  if (!isInvited(facts, peer)) return "automatic admission has ended, so the node needs approval";
  const outcome = facts.outcomes.get(entry);
  if (outcome?.outcome === "refused") return `the node refused to join: ${refusalText(outcome.code)}`;
  if (outcome?.outcome === "accepted") return undefined;
  if (facts.refusals.get(peer)?.code === "bad-proof") {
    // This refusal hides every other one, and an open admission delays work such as a format switch.
    if (!isAllowed(facts, peer)) return "the node is no longer approved";
    if (node?.report.state === "fresh" && !node.report.windowOpen) return routineWaits.windowClosed;
  }
  if (node === undefined) {
    return facts.now - openedAt >= unseenMs ? "no member has seen the node for 10 minutes" : undefined;
  }
  // The members' report about the node may predate the reservation of its admission, and so may be outdated. Abandon
  // the admission only if the report shows a lasting obstacle: the node was removed from a cluster, or is a member of
  // another cluster. In all other cases, wait for the node's reply to the claim.
  if (node.report.state === "removed") return "the node was removed from a cluster and must be reset";
  const { proven } = node.report;
  return proven !== null && proven.id !== facts.cluster.id
    ? "the node is a member of another cluster"
    : undefined;
}

function planMember(
  draft: Draft,
  facts: AdmissionFacts,
  node: SeenNode,
  member: { readonly handle: Handle } & Pick<Reservation, "entry" | "openedNumber">,
): void {
  const { peer, report, via } = node;
  if (holdsOurClaim(node, facts)) {
    draft.steps.push({ do: "admit", peer, via });
    return;
  }
  // The journal lists the node as a member, but the node reports that it is fresh. That happens if an operator ran
  // `mesh release` on the node just as the cluster admitted it. Deliver the original claim again, so that the node can
  // finish joining.
  if (report.state === "fresh" && report.windowOpen && wouldAcceptOurClaim(node, facts)) {
    draft.steps.push({ do: "claim", peer, via, entry: member.entry, number: member.openedNumber });
    return;
  }
  if (report.state === "member" && report.proven === null) return;
  draft.conflicts.push({
    kind: "lost-membership",
    detail: `this cluster has recorded ${nameOf(node)} as its member ${member.handle}, but the node itself reports the state "${report.state}"`,
  });
}

function planNonMember(draft: Draft, facts: AdmissionFacts, node: SeenNode): void {
  const { peer, report, via } = node;
  const ours = holdsOurClaim(node, facts);
  if (facts.journal.tombstones.has(peer)) {
    if (ours) draft.steps.push({ do: "release", peer, via });
    draft.conflicts.push({
      kind: "removed-node",
      node: { id: peer, name: report.name, address: report.address },
      detail: `${nameOf(node)} was removed from this cluster, but is still running with its old identity`,
    });
    return;
  }
  if (!ours && report.state !== "fresh") return;
  if (facts.verdicts.get(peer)?.verdict === "deny") {
    if (ours) draft.steps.push({ do: "release", peer, via });
    addPending(draft, facts, node, "denied", "an operator denied the node");
    return;
  }
  const obstacle = reasonNotToClaim(draft, facts, node, ours);
  if (obstacle !== undefined) {
    addPending(draft, facts, node, "waiting", obstacle);
    return;
  }
  const handle = chooseHandle(report.name, draft.handles);
  draft.handles.add(handle);
  draft.free -= 1;
  const token = facts.verdicts.get(peer)?.token;
  draft.steps.push({ do: "reserve", peer, name: report.name, handle, ...(token ? { token } : {}) });
  addPending(draft, facts, node, "reserved", "is being claimed");
}

/** Why a discovered node cannot be claimed now, or undefined if it can. */
function reasonNotToClaim(
  draft: Draft,
  facts: AdmissionFacts,
  node: SeenNode,
  ours: boolean,
): string | undefined {
  const { peer, report } = node;
  const { now, steadyNow, cluster } = facts;
  if (isTooOld(node, facts)) return tooOld;
  if (!ours) {
    if (!report.windowOpen) return routineWaits.windowClosed;
    if (report.joining !== null && report.joining !== cluster.id)
      return "an operator chose another cluster for the node by running `microceph mesh join`";
    if (!wouldAcceptOurClaim(node, facts)) {
      draft.conflicts.push({
        kind: "two-clusters",
        detail: `${nameOf(node)} sees more than one cluster`,
      });
      return "the node sees more than one cluster: run `microceph mesh join CLUSTER` on that node to choose one";
    }
  }
  if (!isAllowed(facts, peer)) {
    return effectiveMode(facts.admission, now) === "closed" ? routineWaits.closed : routineWaits.unapproved;
  }
  const refusal = facts.refusals.get(peer);
  if (
    refusal !== undefined &&
    steadyNow - refusal.at < refusalBackoffMs &&
    !isRefusalObsolete(node, facts, refusal)
  ) {
    return `the node refused to join: ${refusalText(refusal.code)}`;
  }
  if (draft.free <= 0) return routineWaits.queued;
  return undefined;
}

/**
 * Describes a node's refusal of a claim. Members send claims only with unexpired certificates. The refusal `bad-proof`
 * therefore suggests that the node's clock is wrong, so that the certificate looked expired.
 */
function refusalText(code: string): string {
  return code === "bad-proof"
    ? `${code}; check that the node's clock matches the clocks of the members`
    : code;
}

/**
 * Whether a node's refusal of a claim no longer applies. That is the case if a lobby report from after the refusal
 * shows that an operator has since run `mesh join` on the node.
 */
function isRefusalObsolete(
  { report, heardAt }: SeenNode,
  { cluster }: AdmissionFacts,
  refusal: { readonly code: string; readonly at: number },
): boolean {
  if (heardAt <= refusal.at) return false;
  return report.joining === cluster.id || (refusal.code === "window-closed" && report.windowOpen);
}

function isTooOld({ report }: SeenNode, { journal }: AdmissionFacts): boolean {
  return (report.format ?? initialFormat) < journal.format;
}

/**
 * Whether a node's admission may be completed. An admission that began with an approval or a token continues even while
 * admission is closed.
 */
export function isInvited(
  facts: Pick<AdmissionFacts, "admission" | "now" | "journal" | "verdicts">,
  peer: PeerId,
): boolean {
  return (
    effectiveMode(facts.admission, facts.now) === "auto" ||
    facts.journal.founders.has(peer) ||
    facts.verdicts.get(peer)?.verdict === "approve"
  );
}

function isAllowed(facts: AdmissionFacts, peer: PeerId): boolean {
  if (facts.journal.founders.has(peer)) return true;
  const mode = effectiveMode(facts.admission, facts.now);
  if (mode !== "approve") return mode === "auto";
  const verdict = facts.verdicts.get(peer);
  return verdict?.verdict === "approve" && facts.now - verdict.at < approvalLifetimeMs;
}

function holdsOurClaim({ report }: SeenNode, { cluster }: AdmissionFacts): boolean {
  return report.state === "claimed" && report.claim?.cluster === cluster.id;
}

/** Whether a fresh node would accept a claim of this cluster: it has chosen this cluster, or sees no other. */
function wouldAcceptOurClaim({ report }: SeenNode, { cluster }: AdmissionFacts): boolean {
  if (report.joining !== null) return report.joining === cluster.id;
  return report.clusters.every((id) => id === cluster.id);
}

function otherClusters(seen: ReadonlyMap<PeerId, SeenNode>, { cluster }: AdmissionFacts): Conflict[] {
  const others = new Map<string, string>();
  for (const { report } of seen.values()) {
    if (report.proven !== null && report.proven.id !== cluster.id)
      others.set(report.proven.id, report.proven.name);
  }
  return [...others].map(([id, name]) => ({
    kind: "other-cluster",
    cluster: id,
    detail: `cluster ${name} (${id}) is also on this network`,
  }));
}

function addPending(
  draft: Draft,
  facts: AdmissionFacts,
  node: SeenNode,
  stage: PendingNode["stage"],
  reason: string,
): void {
  const { peer, report, seenBy, firstSeen } = node;
  draft.pending.push({
    id: peer,
    name: report.name,
    address: report.address,
    fingerprint: fingerprintWords(facts.cluster.publicKey, peer),
    windowOpen: report.windowOpen,
    seenBy,
    firstSeen: new Date(facts.now - (facts.steadyNow - firstSeen)).toISOString(),
    stage,
    reason,
  });
}

function nameOf({ report, peer }: SeenNode): string {
  return `${report.name || "?"} (…${peer.slice(-6)})`;
}
