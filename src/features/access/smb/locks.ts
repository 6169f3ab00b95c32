import { z } from "zod";
import type { OpenFile } from "#api/contract/services.ts";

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
          z.object({
            access_mask: z.object({ WRITE_DATA: z.boolean(), APPEND_DATA: z.boolean() }),
            caching: z.object({ HANDLE: z.boolean().optional() }).optional(),
          }),
        ),
      }),
    )
    .default({}),
});

/** @param skipsDurable leaves out the writers that may cache their handle, which every durable handle requires */
export function writtenFilesIn(locks: unknown, { skipsDurable = false } = {}): OpenFile[] {
  return Object.values(locksSchema.parse(locks).open_files)
    .filter(({ opens }) =>
      Object.values(opens).some(
        ({ access_mask: mask, caching }) =>
          (mask.WRITE_DATA || mask.APPEND_DATA) && !(skipsDurable && caching?.HANDLE),
      ),
    )
    .map(({ service_path: directory, filename: file, fileid }) => ({
      directory,
      file,
      ...(fileid && { inode: fileid.inode }),
    }));
}
