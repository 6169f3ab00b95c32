import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { suggestedKeep } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import { timeMachineAdvice } from "#features/storage/snapshots/time-machine-advice.ts";
import type { Recommendation } from "./contract.ts";

/** Snapshot policies that waste space. The topics are a closed list in the API, so these count as a limit. */
export function snapshotRecommendations(services: DesiredServices): Recommendation[] {
  return sharesOf(services).flatMap((share) => {
    const keep = suggestedKeep(services, share);
    if (keep === undefined) return [];
    const { text, command } = timeMachineAdvice(share.name, keep);
    return { topic: "limit", text, commands: [command] };
  });
}
