import { z } from "zod";

/** The output of `smbstatus --locks --json`. */
const locksSchema = z.object({
  open_files: z
    .record(
      z.string(),
      z.object({
        service_path: z.string(),
        filename: z.string(),
        opens: z.record(
          z.string(),
          z.object({ access_mask: z.object({ WRITE_DATA: z.boolean(), APPEND_DATA: z.boolean() }) }),
        ),
      }),
    )
    .default({}),
});

export function writtenFilesIn(locks: unknown): { directory: string; file: string }[] {
  return Object.values(locksSchema.parse(locks).open_files)
    .filter(({ opens }) =>
      Object.values(opens).some(({ access_mask: mask }) => mask.WRITE_DATA || mask.APPEND_DATA),
    )
    .map(({ service_path: directory, filename: file }) => ({ directory, file }));
}
