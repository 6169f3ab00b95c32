import { z } from "zod";
import { time } from "../../../api/contract/shape.ts";
import type { PeerId } from "../../../ids/ids.ts";
import type { Json } from "../../../ids/json.ts";
import type { Feature } from "../../../node/feature.ts";
import { fsidOf } from "../../../node/member/cluster-facts.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { CallsMembers, ReadsJournal } from "../../../node/member/member-roles.ts";
import { readFrom } from "../../../node/member-job.ts";
import { meshStatusOf } from "../../../node/mesh-status.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { withRollbackRemedies } from "../../lifecycle/host-rollback/doctor-remedies.ts";
import { CapacityWatch, headroomOf } from "../../storage/capacity/capacity-watch.ts";
import { currentIncidents } from "../incidents/current.ts";
import { asTyped } from "../incidents/words.ts";
import { cephChecks, conditionRemedies, unexplainedChecks } from "./ceph-checks.ts";
import { compareNodes, type Examined } from "./compare.ts";
import { doctorEndpoints, type Examination, type Finding, nodeExamination } from "./contract.ts";
import { DiskTests } from "./disk-tests.ts";
import { examineNode } from "./examine-node.ts";
import { setupFindings } from "./setup.ts";

const askMs = 20_000;
const clockSchema = z.object({ asOf: time });
const ranks: readonly Finding["severity"][] = ["error", "warning", "info"];

/** What is wrong, or soon will be, with a remedy for each. */
export const feature: Feature<typeof doctorEndpoints> = {
  endpoints: doctorEndpoints,
  resident: DiskTests,
  handlers: {
    examine: (_, { daemon, signal }) => examine(daemon, signal),
    examineNode: (_, { daemon, signal }) => examineNode(daemon, signal),
  },
};

async function examine(daemon: NodeContext, signal: AbortSignal): Promise<Examination> {
  const { cluster, settings } = daemon;
  const mesh = meshStatusOf(daemon);
  const members = cluster === null ? [] : namedMembers(cluster);
  const watch = daemon.resident(CapacityWatch).member;
  const renewal = watch?.renewed();
  const asked = await Promise.all(
    cluster === null
      ? [examineNode(daemon, signal).then((seen) => ({ name: settings.name, aheadMs: 0, slackMs: 0, seen }))]
      : members.map(({ id, name }) => ask(cluster, { id, name }, daemon, signal)),
  );
  const nodes = asked.filter((one) => one !== null);
  const nameOf = (peer: string): string => members.find(({ id }) => id === peer)?.name ?? peer;
  await renewal;
  const capacity = watch?.assessment().findings ?? [];
  // Each capacity finding also exists as a condition, which lacks the remedy. Only the finding is reported.
  const conditions = daemon.conditions(mesh).filter(({ code }) => !capacity.some((one) => one.code === code));
  // The condition NODE_BLOCKED has the same text.
  const waitingFor = daemon.duplicates.stage === "blocked" ? null : mesh.self.waitingFor;
  const findings = [
    ...conditions.map((one): Finding => ({ ...one, remedy: conditionRemedies[one.code] ?? null })),
    ...capacity.map((one) => ({ ...one, remedy: one.remedy && asTyped(one.remedy, settings.snap) })),
    ...(waitingFor === null ? [] : [waits(waitingFor)]),
    ...members.filter(({ alive }, at) => alive && asked[at] === null).map(({ name }) => hangs(name)),
    ...setupFindings(mesh.pending, cluster?.cephView.health?.osds.total),
    ...cephFindings(cluster, capacity, settings.snap),
    ...compareNodes(nodes, nameOf),
  ];
  return {
    examined: nodes.map(({ name }) => name),
    silent: members.filter((_, at) => asked[at] === null).map(({ name }) => name),
    findings: withRollbackRemedies(findings).sort(
      (a, b) => ranks.indexOf(a.severity) - ranks.indexOf(b.severity),
    ),
    incidents: currentIncidents(daemon),
    ...headroomOf(daemon),
  };
}

/** Null where it does not answer, or is of the release before. */
async function ask(
  cluster: CallsMembers,
  { id, name }: { readonly id: PeerId; readonly name: string },
  daemon: NodeContext,
  signal: AbortSignal,
): Promise<Examined | null> {
  const get = (path: string): Promise<Json> => readFrom(cluster, id, path, { deadlineMs: askMs, signal });
  try {
    const seen = nodeExamination.parse(await get("/1.0/doctor/node"));
    // What is answered at once says what its clock shows halfway.
    const begin = daemon.now();
    const { asOf } = clockSchema.parse(await get("/1.0/mesh"));
    const slackMs = (daemon.now() - begin) / 2;
    return { name, aheadMs: Date.parse(asOf) - begin - slackMs, slackMs, seen };
  } catch {
    signal.throwIfAborted();
    return null;
  }
}

function waits(text: string): Finding {
  return { code: "NODE_WAITS", severity: "warning", text, remedy: null };
}

function hangs(name: string): Finding {
  return {
    ...{ code: "MEMBER_SILENT", severity: "warning" },
    text: `${name} is online but could not be checked: its daemon is hung or runs an older release`,
    remedy: `check the log of microcephd on ${name}`,
  };
}

function cephFindings(
  cluster: (ReadsJournal & Pick<MemberContext, "cephView">) | null,
  ours: readonly Finding[],
  snap: string | undefined,
): Finding[] {
  if (cluster === null || fsidOf(cluster.journal.entries()) === null) return [];
  const { health } = cluster.cephView;
  const unheard = {
    code: "NO_ANSWER",
    severity: "HEALTH_ERR",
    summary: "Ceph has not responded since microcephd started",
  };
  return unexplainedChecks(health?.checks ?? [unheard], ours).map(({ code, severity, summary }) => {
    const known = cephChecks[code];
    return {
      code,
      severity: severity === "HEALTH_ERR" ? "error" : "warning",
      text: known === undefined ? `Ceph says: ${summary}` : `${known.text} (Ceph: ${summary})`,
      remedy: asTyped(known?.remedy ?? "ceph health detail", snap),
    };
  });
}
