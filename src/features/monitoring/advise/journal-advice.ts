import type { CephCommands, Pool } from "#ceph/command/commands.ts";
import { isFirstSetting } from "#control/monitors/first-settings.ts";
import { commandOf, remedy } from "#health/remedies.ts";
import type { Recommendation } from "./contract.ts";

const segmentsOption = "mds_log_max_segments";
const warningOption = "mds_log_warn_factor";
/** The values of a new cluster. The warning's threshold is raised first, because the journal shrinks only gradually. */
const calls = [`config set mds ${warningOption} 8`, `config set mds ${segmentsOption} 32`];
/** The other recommendations need no answer from Ceph, so they wait no longer than this. */
const configTimeoutMs = 1_000;

/**
 * Offers an older or adopted cluster the shorter metadata journal of a new cluster. Nothing is offered if Ceph does
 * not answer, or if the owner has set one of the options in any section.
 */
export async function journalRecommendations(
  ceph: Pick<CephCommands, "configDump"> | null,
  pools: readonly Pick<Pool, "applications">[],
  snap: string | undefined,
): Promise<Recommendation[]> {
  if (ceph === null || !pools.some(({ applications }) => applications.includes("cephfs"))) return [];
  const config = await ceph.configDump({ deadlineMs: configTimeoutMs }).catch(() => null);
  if (config === null) return [];
  // The offer remains if only its first call has been run.
  const isDecided = config.some(
    ({ section, name, value }) =>
      name === segmentsOption || (name === warningOption && !isFirstSetting(section, name, value)),
  );
  if (isDecided) return [];
  return [
    {
      topic: "limit",
      text: "After a host fails, shares and file systems stay offline until another metadata server has replayed the journal of recent changes. On hard disks, that can take minutes. New clusters keep a shorter journal, which is replayed in seconds. The command applies the same limit to this cluster.",
      commands: [commandOf(remedy("ceph", { calls }), snap)],
    },
  ];
}
