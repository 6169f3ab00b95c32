import type { VNode } from "preact";
import { call } from "../api.ts";
import { ClusterMap } from "../charts/cluster-map.tsx";
import { CapacityTrend } from "../charts/usage-chart.tsx";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { isPreparingRollout } from "../model/update-jobs.ts";
import { FreeSpace, Protection } from "./capacity.tsx";
import { AnswerCard, SharesAndBackups } from "./daily-cards.tsx";
import { Pending } from "./joining.tsx";
import { NextSteps } from "./next-steps.tsx";
import { SilenceNotice } from "./silence-notice.tsx";
import { UpdateNotice } from "./updates/update-offer.tsx";
import { useRunningJobs, Work } from "./work.tsx";

/** The shell shows the incidents above this view. */
export function Overview(): VNode {
  const { disks, incidents } = useStatus();
  // A promise of protection from before an incident must not be shown next to that incident.
  const incidentIds = incidents.map(({ id }) => id).join();
  const capacity = useAnswer(() => call("capacity", { cached: "true" }), 5, incidentIds);
  const jobs = useRunningJobs();
  return (
    <>
      <SilenceNotice />
      <Pending />
      {!isPreparingRollout(jobs) && <UpdateNotice />}
      <Work jobs={jobs} />
      <NextSteps />
      {disks.length > 0 && <SharesAndBackups incidentIds={incidentIds} summary={incidents[0]?.summary} />}
      {disks.length > 0 && (
        <div class="columns">
          <AnswerCard title="Free space" answer={capacity}>
            {(report) => <FreeSpace report={report} />}
          </AnswerCard>
          <AnswerCard title="Protection" answer={capacity}>
            {(report) => <Protection report={report} />}
          </AnswerCard>
        </div>
      )}
      <ClusterMap />
      {disks.length > 0 && <CapacityTrend />}
    </>
  );
}
