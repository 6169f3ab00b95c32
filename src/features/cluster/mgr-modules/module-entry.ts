import { z } from "zod";
import type { HttpModule } from "#ceph/plan/http-modules.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";

const moduleSpec = z.object({ port: z.int().min(1).max(65_534) });

/** The port of a manager module that is enabled. */
export function moduleEntry(mgrModule: HttpModule): EntryKind<z.output<typeof moduleSpec>> {
  return new EntryKind({
    key: mgrModule,
    schema: moduleSpec,
    merge: wholeValue(),
    title: () => `the manager module ${mgrModule}`,
  });
}
