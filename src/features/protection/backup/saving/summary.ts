import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";

const summary = z.object({
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});

/** Reads the last message of `restic backup`. Throws PROGRAM_FAILED. */
export function summaryOf(message: unknown): { snapshot: string; bytes: number; addedBytes: number } {
  const parsed = summary.safeParse(message).data;
  if (parsed === undefined)
    throw new MicrocephError("PROGRAM_FAILED", "restic did not report a new snapshot");
  const { snapshot_id: id, total_bytes_processed: bytes, data_added: addedBytes } = parsed;
  return { snapshot: id.slice(0, 8), bytes, addedBytes };
}
