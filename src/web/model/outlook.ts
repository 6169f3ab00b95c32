import type { Outlook } from "#api/contract/outlook.ts";
import { counted } from "#ids/counted.ts";

export interface Prediction {
  readonly tone: "ok" | "warning" | "error";
  readonly text: string;
}

/** Summarises the placement model's prediction by its worst pool. Null without pools. */
export function predictionOf({ pools }: Pick<Outlook, "pools">, dependsOnOneNode = false): Prediction | null {
  if (pools.length === 0) return null;
  if (pools.some(({ below_min_size }) => below_min_size > 0))
    return { tone: "error", text: "Some data cannot be read or written." };
  if (pools.some(({ fullest }) => fullest !== null && fullest.fill > 1))
    return { tone: "error", text: "The data does not fit on the disks." };
  const hosts = Math.min(...pools.map(({ tolerates }) => tolerates.hosts));
  const disks = Math.min(...pools.map(({ tolerates }) => tolerates.osds));
  const isComplete = pools.every(({ unmappable }) => unmappable === 0);
  const available = isComplete ? "All data is available" : "All data is available with fewer copies";
  if (disks < 1)
    return { tone: "warning", text: `${available}, but one more failure could interrupt access.` };
  const failure = hosts > 0 && !dependsOnOneNode ? counted(hosts, "node") : counted(disks, "disk");
  return {
    tone: isComplete ? "ok" : "warning",
    text: `${available}, and ${failure} can fail without an interruption.`,
  };
}
