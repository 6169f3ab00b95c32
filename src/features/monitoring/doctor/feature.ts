import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { hasGateway } from "#features/access/s3/radosgw-admin.ts";
import { ignoredGatewayOptions } from "#features/cluster/config/gateway-section.ts";
import { currentIncidents } from "#features/monitoring/incidents/current.ts";
import { noDisksYet } from "#features/monitoring/incidents/rules/ceph.ts";
import { CapacityWatch, headroomOf } from "#features/storage/capacity/capacity-watch.ts";
import { cephChecks, checkCondition } from "#health/ceph-checks.ts";
import { type Condition, defineCondition, hasCode, severities, withCodes } from "#health/condition.ts";
import { pageAdvice } from "#health/report.ts";
import { clause, say, sentence, withCommand } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Feature } from "#node/feature.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, ReadsJournal } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { compareNodes, type Examined } from "./compare.ts";
import { doctorEndpoints, type Examination, nodeExamination } from "./contract.ts";
import { DiskTests } from "./disk-tests.ts";
import { earlierVersionFindings } from "./earlier-versions/checks.ts";
import { examineNode } from "./examine-node.ts";
import { nodeLogs } from "./node-logs.ts";
import { problemReport } from "./problem-report.ts";

const nodesPending = defineCondition<number>({
  code: "NODES_PENDING",
  severity: "info",
  problem: (count) => say`nodes waiting to be admitted: ${count}`,
  advice: say`list them${withCommand("listNodes")}, and admit each node${withCommand("approveNode", { name: "NAME" })}`,
});

/** What a new cluster still lacks, and Ceph does not complain of at first. `osds`: undefined while Ceph is silent. */
export function setupFindings(pending: readonly unknown[], osds: number | undefined): Condition[] {
  return [
    ...(osds === 0 ? [noDisksYet] : []),
    ...(pending.length > 0 ? [nodesPending.raise(pending.length)] : []),
  ];
}

const askMs = 20_000;
const clockSchema = z.object({ asOf: time });

const nodeWaits = defineCondition<string>({
  code: "NODE_WAITS",
  severity: "warning",
  problem: (waitingFor) => say`${waitingFor}`,
  advice: say`the node continues by itself once that is resolved`,
});

const memberSilent = defineCondition<string>({
  code: "MEMBER_SILENT",
  severity: "warning",
  problem: (name) => say`${name} is online but could not be checked: its daemon does not answer`,
  advice: (name) => say`check the log of microcephd on ${name}`,
});

/** What is wrong, or soon will be, with a remedy for each. */
export const feature: Feature<typeof doctorEndpoints> = {
  endpoints: doctorEndpoints,
  resident: DiskTests,
  handlers: {
    examine: (_, { daemon, signal }) => examine(daemon, signal),
    examineNode: (_, { daemon, signal }) => examineNode(daemon, signal),
    problemReport: async (_, { daemon, signal }) => ({ text: await problemReport(daemon, signal) }),
    nodeLogs: (_, { daemon, signal }) => nodeLogs(daemon.settings.stateDir, signal),
  },
};

async function examine(daemon: NodeContext, signal: AbortSignal): Promise<Examination> {
  const { cluster, settings } = daemon;
  const mesh = meshStatusOf(daemon);
  const members = cluster === null ? [] : namedMembers(cluster);
  const watch = daemon.resident(CapacityWatch).member;
  const renewal = watch?.renewed();
  const answers = Promise.all(
    cluster === null
      ? [examineNode(daemon, signal).then((seen) => ({ name: settings.name, aheadMs: 0, slackMs: 0, seen }))]
      : members.map(({ id, name }) => ask(cluster, { id, name }, daemon, signal)),
  );
  const [asked, inherited, ignoredOptions] = await Promise.all([
    answers,
    cluster === null ? [] : earlierVersionFindings(cluster, signal),
    cluster === null ? [] : gatewayOptionFindings(cluster, signal),
  ]);
  const nodes = asked.filter((one) => one !== null);
  const nameOf = (peer: string): string => members.find(({ id }) => id === peer)?.name ?? peer;
  await renewal;
  const conditions = daemon.conditions(mesh);
  // The condition NODE_BLOCKED has the same text.
  const waitingFor = daemon.duplicates.stage === "blocked" ? null : mesh.self.waitingFor;
  const findings = [
    ...conditions,
    ...(waitingFor === null ? [] : [nodeWaits.raise(waitingFor)]),
    ...members
      .filter(({ alive }, at) => alive && asked[at] === null)
      .map(({ name }) => memberSilent.raise(name)),
    ...setupFindings(mesh.pending, cluster?.cephView.health?.osds.total),
    ...cephFindings(cluster, conditions),
    ...compareNodes(nodes, nameOf),
    ...inherited,
    ...ignoredOptions,
  ];
  return {
    examined: nodes.map(({ name }) => name),
    silent: members.filter((_, at) => asked[at] === null).map(({ name }) => name),
    findings: withRollbackAdvice(findings)
      .sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity))
      .map((finding) => findingReport(finding, settings.snap)),
    incidents: currentIncidents(daemon),
    ...headroomOf(daemon),
  };
}

async function gatewayOptionFindings(cluster: MemberContext, signal: AbortSignal): Promise<Condition[]> {
  if (!cluster.cephView.answers || !hasGateway(cluster)) return [];
  try {
    const options = await commandsOf(cluster).configDump({ signal });
    return ignoredGatewayOptions(options.map(({ name, section }) => ({ key: name, section })));
  } catch (error) {
    // Another finding reports that Ceph does not answer.
    if (isUnanswered(error)) return [];
    throw error;
  }
}

/** Null if the member does not answer. */
async function ask(
  cluster: CallsMembers,
  { id, name }: { readonly id: PeerId; readonly name: string },
  daemon: NodeContext,
  signal: AbortSignal,
): Promise<Examined | null> {
  const call = { deadlineMs: askMs, signal };
  try {
    const seen = nodeExamination.parse(await readFrom(cluster, id, "examineNode", call));
    // What is answered at once says what its clock shows halfway.
    const begin = daemon.now();
    const { asOf } = clockSchema.parse(await readFrom(cluster, id, "mesh", call));
    const slackMs = (daemon.now() - begin) / 2;
    return { name, aheadMs: Date.parse(asOf) - begin - slackMs, slackMs, seen };
  } catch {
    signal.throwIfAborted();
    return null;
  }
}

function findingReport(
  { code, severity, problem, advice }: Condition,
  snap: string | undefined,
): Examination["findings"][number] {
  return {
    code,
    severity,
    text: clause(problem, { view: "terminal", snap }),
    remedy: advice && clause(advice, { view: "terminal", snap }),
    plain: {
      title: sentence(problem, { view: "page", snap }).text,
      advice: advice && pageAdvice(advice, { snap }),
    },
  };
}

/** Following the usual advice for the consequences of a rollback could lose data. */
function withRollbackAdvice(findings: readonly Condition[]): Condition[] {
  const [rollback] = withCodes(findings, "MONITOR_ROLLED_BACK");
  return findings.map((finding) =>
    rollback?.causes?.includes(finding.code)
      ? { ...finding, advice: say`resolve ${rollback.code} first` }
      : finding,
  );
}

/** Leaves out the fullness checks that one of our conditions describes by name, or that only repeat an OSD's check. */
function cephFindings(
  cluster: (ReadsJournal & Pick<MemberContext, "cephView">) | null,
  ours: readonly Condition[],
): Condition[] {
  if (cluster === null || fsidOf(cluster.journal.entries()) === null) return [];
  const { health } = cluster.cephView;
  const unheard = {
    code: "NO_ANSWER",
    severity: "HEALTH_ERR",
    summary: "Ceph has not responded since microcephd started",
  };
  if (health === null && hasCode(ours, "HEALTH_UNKNOWN")) return [];
  const checks = (health?.checks ?? [unheard]).map((check) => checkCondition(check));
  const isRepeated = ({ code }: Condition): boolean =>
    (code.endsWith("FULL") || code === "POOL_NO_REDUNDANCY") &&
    (hasCode(ours, code) ||
      (code.startsWith("POOL_") &&
        checks.some((other) => other.code.startsWith("OSD_") && other.causes?.includes(code))));
  return checks
    .filter((check) => !isRepeated(check))
    .map((check) =>
      cephChecks[check.code]?.problem === undefined
        ? check
        : { ...check, problem: say`${check.problem} (Ceph: ${check.quoted ?? ""})` },
    );
}
