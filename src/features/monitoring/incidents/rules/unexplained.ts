import { cephChecks, cephReports } from "#health/ceph-checks.ts";
import type { Condition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { type Cause, type Situation, wordingOf } from "../situation.ts";

const mostEvidence = 5;

/** The incident for all symptoms with the code of `first` that no rule explains. Our texts are better than Ceph's. */
export function unexplained(situation: Situation, first: Condition, explains: readonly Condition[]): Cause {
  const { code, isLocal = false, incidentId, affectsData } = first;
  const { self } = situation.mesh;
  const ours = explains.filter(({ isCephs }) => !isCephs);
  const main = ours[0] ?? first;
  const lines = new Set([
    ...explains.flatMap(({ quoted }) => quoted ?? []),
    ...(situation.details[code] ?? []),
  ]);
  const evidence =
    ours.length > 0
      ? ours.slice(1).map(({ problem }) => problem)
      : // The first line is already the title of a check that we do not know.
        [...lines].slice(cephChecks[code]?.problem === undefined ? 1 : 0).map(cephReports);
  const omitted = ours.length - 1 - mostEvidence;
  const members = explains.flatMap(({ subject }) => subject.member ?? []);
  return {
    id: incidentId ?? (isLocal ? `symptom:${code}:${self.name}` : `symptom:${code}`),
    code,
    ...wordingOf(main),
    evidence: [
      ...evidence.slice(0, mostEvidence),
      ...(omitted > 0 ? [say`The status in JSON format lists ${omitted} more.`] : []),
    ],
    logLines: ours.slice(0, 1 + mostEvidence).flatMap(({ logLines = [] }) => logLines),
    data: affectsData ? situation.data() : null,
    nodes: isLocal ? [self] : [...new Map(members.map((member) => [member.id, member])).values()],
    local: isLocal,
    explains,
  };
}
