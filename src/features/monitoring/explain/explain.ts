import type { ConfiguredDisk } from "#api/contract/disks.ts";
import type { CrushRule, Pool } from "#ceph/command/commands.ts";
import { twoHostRule } from "#ceph/plan/failure-domain.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { reachConditions } from "#features/access/ingress/reach-conditions.ts";
import { closest } from "#ids/closest.ts";
import type { PeerId } from "#ids/ids.ts";
import { configuredDisks, type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  CallsMembers,
  KnowsMembers,
  KnowsServices,
  RunsCephCommands,
} from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { resolveNode } from "#node/resolve-node.ts";
import type { KnowsGateways } from "#node/services/reach.ts";
import type { Entry } from "#state/journal/types.ts";
import { type Explanation, explanation } from "./contract.ts";
import { daemonDecisions, decisionLine, isOfOsd, lastDecisions, partOf } from "./decisions-about.ts";
import { shownSubject } from "./shown-subject.ts";

const leaderTimeoutMs = 8_000;
const cephTimeoutMs = 5_000;
/** The number of decisions that are shown about one daemon. */
const maxDecisions = 10;

/** The subjects of the planners. A member with such a name has to be requested by its PeerId. */
const planned = [
  "seats",
  "departures",
  "removals",
  "hosts",
  "format",
  "failure-domain",
  "topology",
  "pool-profile",
  "pool-copies",
  "monitor-quorum",
];

const noCopyWaits =
  "no copy is held back: each pool that follows the hardware is getting its next copy now, or needs another disk or host for it";

const daemonTypes = ({ deps }: KnowsServices): string[] => [
  "mon",
  ...deps.cephNode.kinds.daemons.map(({ type }) => type),
];

function isPlanned({ deps }: KnowsServices, subject: string): boolean {
  const isService = deps.cephNode.kinds.services.some(({ type }) => type === subject);
  return isService || planned.includes(subject) || subject.startsWith("ceph.");
}

type Explainer = KnowsMembers &
  CallsMembers &
  KnowsServices &
  RunsCephCommands &
  Pick<MemberContext, "cephView" | "voter" | "publicAddress">;

/**
 * Explains the state of a member, a daemon, a pool or a CRUSH rule from the decisions, or asks the leader for a
 * planner's reasons. Throws NOT_FOUND, NO_QUORUM if there is no leader, and PEER_UNREACHABLE.
 */
export async function explain(
  cluster: Explainer,
  leader: PeerId | null,
  subject: string,
  signal: AbortSignal,
): Promise<Explanation> {
  // This comes before the pools, which need Ceph, because people ask about `mon` while the monitors do not answer.
  if (subject === "mon" && memberNamed(cluster, subject) === undefined) {
    return { ...(await plannedReasons(cluster, leader, "seats", signal)), subject };
  }
  const reasons = isPlanned(cluster, subject)
    ? null
    : (osdReasons(cluster, subject) ??
      daemonReasons(cluster, subject) ??
      memberReasons(cluster, subject) ??
      (await poolReasons(cluster, subject, signal)) ??
      typeReasons(cluster, subject));
  return reasons === null ? plannedReasons(cluster, leader, subject, signal) : { subject, reasons };
}

function memberReasons(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  subject: string,
): string[] | null {
  const member = memberNamed(cluster, subject);
  if (member === undefined) return null;
  const { name, id, handle } = member;
  const presence = presenceOf(cluster, id);
  const entries = cluster.journal.entries();
  const disks = configuredDisks(cluster).filter(({ location }) => location === name);
  return [
    `${name} ${presence === "alive" ? "answers" : presence === "suspect" ? "is suspected to be offline" : "does not answer"}`,
    ...(handle === name
      ? []
      : [`its name in Ceph is ${handle}, which was assigned at admission and does not change`]),
    ...lastDecisions(entries, { id, handle }).map(decisionLine),
    ...disks.map((disk) => `osd.${disk.osd} ${diskText(disk)}`),
  ];
}

const diskText = ({ path, state = "unknown", reason }: ConfiguredDisk): string =>
  `on ${path}: ${state}${reason ? ` (${reason})` : ""}`;

/** The number in a subject such as `osd.3`; null for any other subject. */
function osdNamed(subject: string): number | null {
  const number = /^osd\.(\d{1,9})$/.exec(subject)?.[1];
  return number === undefined ? null : Number(number);
}

function osdReasons(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  subject: string,
): string[] | null {
  const osd = osdNamed(subject);
  if (osd === null) return null;
  const disk = configuredDisks(cluster).find((one) => one.osd === osd);
  const decisions = cluster.journal.entries().filter((entry) => isOfOsd(entry, osd));
  if (disk === undefined && decisions.length === 0) {
    throw new MicrocephError("NOT_FOUND", `${subject} does not exist, and there is no record of its removal`);
  }
  const now =
    disk === undefined ? `no member has ${subject}` : `${subject} is on ${disk.location}, ${diskText(disk)}`;
  return [now, ...decisions.slice(-maxDecisions).map(decisionLine)];
}

/** For a subject such as `mon.n1`: the latest decisions about that daemon, oldest first. */
function daemonReasons(cluster: KnowsMembers & KnowsServices, subject: string): string[] | null {
  const [, type = "", on = ""] = /^([a-z-]+)\.(.+)$/.exec(subject) ?? [];
  if (!daemonTypes(cluster).includes(type)) return null;
  const member = memberNamed(cluster, on);
  if (member === undefined) return null;
  const decisions = daemonDecisions(cluster.journal.entries(), member, type);
  if (decisions.length === 0) return [`no ${type} was ever placed on ${member.name}`];
  return decisions.slice(-maxDecisions).map(decisionLine);
}

/** For a subject such as `mgr` or `mds`: the last decision about each daemon of that type. */
function typeReasons(cluster: KnowsMembers & KnowsServices, type: string): string[] | null {
  if (!daemonTypes(cluster).includes(type)) return null;
  const entries = cluster.journal.entries().filter(({ state }) => state !== "abandoned");
  return namedMembers(cluster).flatMap((member) =>
    daemonDecisions(entries, member, type).slice(-1).map(decisionLine),
  );
}

/** A suffix such as `; did you mean osd.3?`, or an empty string. */
function suggestion(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "cephView">,
  subject: string,
): string {
  const members = namedMembers(cluster).map(({ name }) => name);
  const near = closest(/^\d+$/.test(subject) ? `osd.${subject}` : subject, [
    ...members,
    ...configuredDisks(cluster).map(({ osd }) => `osd.${osd}`),
    ...daemonTypes(cluster).flatMap((type) => [type, ...members.map((name) => `${type}.${name}`)]),
  ]);
  return near === undefined ? "" : `; did you mean ${near}?`;
}

async function poolReasons(
  { deps }: RunsCephCommands,
  subject: string,
  signal: AbortSignal,
): Promise<string[] | null> {
  const { commands } = deps.cephNode;
  if (commands === null) return null;
  const call = { deadlineMs: cephTimeoutMs, signal };
  const [pools, rules] = await Promise.all([commands.pools(call), commands.crushRules(call)]);
  return reasonsOfPool(subject, pools, rules);
}

/** Explains a pool or a CRUSH rule by its name; null if neither exists. */
export function reasonsOfPool(
  subject: string,
  pools: readonly Pool[],
  rules: readonly CrushRule[],
): string[] | null {
  const pool = pools.find(({ name }) => name === subject);
  const rule = rules.find(({ id, name }) => (pool === undefined ? name === subject : id === pool.crushRule));
  const spread = ({ name, failureDomain, deviceClass }: CrushRule): string => {
    const only = deviceClass === undefined ? "" : `, and uses only ${deviceClass} disks`;
    if (ruleShape(name)?.pairs !== undefined)
      return `the CRUSH rule ${name} places two erasure-coded shards on each host, on different disks${only}`;
    if (name === twoHostRule)
      return `the CRUSH rule ${name} places two copies on each host, on different disks${only}`;
    return failureDomain === null
      ? `the CRUSH rule ${name} has no failure domain`
      : `the CRUSH rule ${name} places each copy on a different ${failureDomain}${only}`;
  };
  if (pool !== undefined) {
    const parts = pool.erasure ? "shards" : "copies";
    return [
      `${pool.name} keeps ${pool.size} ${parts} and accepts writes while at least ${pool.minSize} are available`,
      ...(rule === undefined ? [] : [spread(rule)]),
    ];
  }
  if (rule === undefined) return null;
  const users = pools.filter(({ crushRule }) => crushRule === rule.id).map(({ name }) => name);
  return [spread(rule), users.length === 0 ? "no pool uses this rule" : `used by ${users.join(", ")}`];
}

async function plannedReasons(
  cluster: Explainer,
  leader: PeerId | null,
  subject: string,
  signal: AbortSignal,
): Promise<Explanation> {
  if (leader === null)
    throw new MicrocephError("NO_QUORUM", "the cluster has no leader, so no plan is available");
  if (leader !== cluster.self) {
    const request = requestFor("explain", { subject });
    return explanation.parse(
      await askMember(cluster, leader, request, { deadlineMs: leaderTimeoutMs, signal }),
    );
  }
  const known = cluster.voter.reasons();
  const reasons = known.get(subject);
  if (reasons === undefined) {
    const subjects = [...known.keys()].map(shownSubject).sort().join(", ") || "nothing yet";
    const text = isPlanned(cluster, subject)
      ? `nothing is planned for ${shownSubject(subject)}; there are plans for: ${subjects}`
      : `there is nothing named ${subject}: specify a member, a daemon (osd.3, mon.n1), a pool, a CRUSH rule, or an item of the cluster's plan (${subjects})${suggestion(cluster, subject)}`;
    throw new MicrocephError("NOT_FOUND", text);
  }
  if (subject === "pool-copies" && reasons.length === 0) return { subject, reasons: [noCopyWaits] };
  const now = subject === "seats" ? monitorsNow(cluster) : gatewaysNow(cluster, subject);
  return { subject, reasons: [...reasons, ...now] };
}

/** Adds what keeps clients from a gateway, because a plan says only where the gateway runs. */
function gatewaysNow(cluster: KnowsGateways, type: string): string[] {
  const kind = cluster.deps.cephNode.kinds.services.find((one) => one.type === type);
  if (kind?.url === undefined) return [];
  return reachConditions(cluster).flatMap(({ subject, text }) =>
    (subject.service ?? type) === type ? text : [],
  );
}

/** Adds the monitors' actual state, because a plan counts the placed monitors whether or not they are in quorum. */
function monitorsNow({ cephView: { health }, handle }: Pick<MemberContext, "cephView" | "handle">): string[] {
  if (health === null) return [];
  if (health.answers === false)
    return [`the monitors do not respond to ${handle}: an election is in progress, or too few are running`];
  const { inQuorum, total } = health.monitors;
  return inQuorum < total ? [`${inQuorum} of ${total} monitors are in quorum now`] : [];
}

/** A member by name, handle or PeerId; undefined if none or several match. */
function memberNamed(cluster: KnowsMembers, text: string): NamedMember | undefined {
  try {
    return resolveNode(text, namedMembers(cluster));
  } catch {
    return undefined;
  }
}

/** The decisions about one subject, or all decisions. Throws NOT_FOUND. */
export function decisionsOf(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "cephView">,
  subject: string | undefined,
): readonly Entry[] {
  const entries = cluster.journal.entries();
  if (subject === undefined) return entries;
  const osd = osdNamed(subject);
  if (osd !== null) return entries.filter((entry) => isOfOsd(entry, osd));
  const whole = memberNamed(cluster, subject);
  if (whole !== undefined) return entries.filter((entry) => partOf(entry, whole) !== undefined);
  const [, type = "", on] = /^([a-z-]+)(?:\.(.+))?$/.exec(subject) ?? [];
  const hosts = on === undefined ? namedMembers(cluster) : [memberNamed(cluster, on) ?? []].flat();
  if (hosts.length === 0 || ![...daemonTypes(cluster), "voter", "member"].includes(type)) {
    throw new MicrocephError(
      "NOT_FOUND",
      `there are no decisions about ${subject}: specify a member, a daemon (osd.3, mon.n1) or a service (rgw)${suggestion(cluster, subject)}`,
    );
  }
  return entries.filter((entry) => hosts.some((host) => partOf(entry, host) === type));
}
