import type { Recovery } from "../../../api/contract/health.ts";
import { counted } from "../../../cli/render/words.ts";
import { formatDuration } from "../../../ids/duration.ts";

/** What Ceph has left to do, and how long that takes at its present pace. */
export function recoveryText({ degraded, misplaced, secondsLeft }: Recovery): string {
  const work = [
    ...(degraded > 0 ? [`restore ${counted(degraded, "copy", "copies")}`] : []),
    ...(misplaced > 0 ? [`move ${counted(misplaced, "copy", "copies")}`] : []),
  ];
  const time =
    secondsLeft === null ? "no data is moving right now" : `about ${formatDuration(secondsLeft * 1000)} left`;
  return `Ceph must still ${work.join(" and ")}; ${time}`;
}
