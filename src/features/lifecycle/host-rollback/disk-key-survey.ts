import { MicrocephError } from "#errors/microceph-error.ts";
import { diskKeysReply } from "#features/lifecycle/recovery/contract.ts";
import { lostKeyText } from "#features/lifecycle/recovery/lost-disk-keys.ts";
import type { PeerId } from "#ids/ids.ts";
import type { MemberWork } from "#node/define-job.ts";
import { namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import { askMember, requestFor } from "#node/member-job.ts";

const requestTimeoutMs = 30_000;
/** A member whose admin key was replaced since the snapshot needs up to a minute to fetch the restored one. */
const patienceMs = 120_000;

/** Has every member test and repair the keys of its encrypted OSDs. @returns a sentence for each problem that remains */
export async function surveyDiskKeys(lost: readonly string[], tools: MemberWork): Promise<string[]> {
  const { cluster, report } = tools;
  report(78, "checking that the monitor's keys open the encrypted OSDs");
  const hosts = namedMembers(cluster).filter(
    ({ id, name }) => !lost.includes(name) && osdsOf(cluster, id).length > 0,
  );
  const problems = await Promise.all(hosts.map(({ id, name }) => problemsOf(id, name, tools)));
  return problems.flat();
}

async function problemsOf(
  peer: PeerId,
  name: string,
  { cluster, daemon, signal }: MemberWork,
): Promise<string[]> {
  const request = requestFor("checkDiskKeys", {});
  const end = performance.now() + patienceMs;
  for (;;) {
    try {
      const reply = await askMember(cluster, peer, request, { deadlineMs: requestTimeoutMs, signal });
      const { lost, unchecked } = diskKeysReply.parse(reply);
      if (unchecked.length === 0 || performance.now() > end) {
        return [
          ...lost.map((osd) => lostKeyText(osd, name)),
          ...unchecked.map((osd) => uncheckedText(`osd.${osd}`, name)),
        ];
      }
    } catch {
      signal.throwIfAborted();
      if (performance.now() > end) return [uncheckedText("the OSDs", name)];
    }
    await daemon.events.next(signal, 2_000);
  }
}

function uncheckedText(osds: string, host: string): string {
  return `The keys of ${osds} on ${host} could not be checked. If you encrypted one of these OSDs or rotated its key after the snapshot was taken, replace that OSD before ${host} restarts`;
}

/** Throws DISK_KEY_LOST if there is a problem. */
export function assertNoKeyProblems(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new MicrocephError(
    "DISK_KEY_LOST",
    `the cluster was recovered from the rollback, but encrypted data is at risk.\n${problems.join("\n")}`,
  );
}
