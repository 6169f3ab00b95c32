import { z } from "zod";
import type { OpenFile } from "../../../api/contract/services.ts";

/** The output of `smbstatus --locks --json`. */
const locksSchema = z.object({
  open_files: z
    .record(
      z.string(),
      z.object({
        service_path: z.string(),
        filename: z.string(),
        fileid: z.object({ inode: z.number() }).optional(),
        opens: z.record(
          z.string(),
          z.object({ access_mask: z.object({ WRITE_DATA: z.boolean(), APPEND_DATA: z.boolean() }) }),
        ),
      }),
    )
    .default({}),
});

export function writtenFilesIn(locks: unknown): OpenFile[] {
  return Object.values(locksSchema.parse(locks).open_files)
    .filter(({ opens }) =>
      Object.values(opens).some(({ access_mask: mask }) => mask.WRITE_DATA || mask.APPEND_DATA),
    )
    .map(({ service_path: directory, filename: file, fileid }) => ({
      directory,
      file,
      ...(fileid && { inode: fileid.inode }),
    }));
}
