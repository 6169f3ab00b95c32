import { MicrocephError } from "../../../../errors/microceph-error.ts";
import type { MemberWork } from "../../../../node/define-job.ts";
import { requestFor, runJobOn } from "../../../../node/member-job.ts";
import type { rollingOf } from "../../../cluster/restarts/rolling-restart.ts";
import { requestOsdSize } from "./osd-size.ts";

/** Restarts an OSD on an enlarged disk, which expands its store. Idempotent. Throws DISK_NOT_EXPANDED, UPGRADE_BLOCKED. */
export async function expandOsd(
  { cluster, signal, report }: MemberWork,
  rolling: Pick<ReturnType<typeof rollingOf>, "restart">,
  osd: number,
  percent: number,
): Promise<void> {
  const before = await requestOsdSize(cluster, osd, signal);
  if (!before?.size?.addedBytes) return;
  const { host } = before;
  if (before.stuck) {
    // An OSD that starts full waits for the monitors to record that, which they refuse while its last run is still
    // marked up (OSD::_preboot). It serves nothing, although the maps say otherwise.
    report(percent, `restarting osd.${osd} on ${host.name}`);
    const call = { deadlineMs: Number.POSITIVE_INFINITY, signal };
    await runJobOn(cluster, host.id, requestFor("restartOsd", { osdid: osd }), call);
  } else await rolling.restart(percent, { type: "osd", id: String(osd), host: host.handle });
  if ((await requestOsdSize(cluster, osd, signal))?.size?.addedBytes === 0) return;
  throw new MicrocephError(
    "DISK_NOT_EXPANDED",
    `osd.${osd} has restarted, but its store was not expanded. The reason is in supervisors/osd.${osd}/log in the state directory of ${host.name}`,
  );
}
