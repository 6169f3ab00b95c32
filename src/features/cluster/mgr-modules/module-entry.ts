import { z } from "zod";
import type { Panel } from "../../../ceph/plan/http-modules.ts";
import { EntryKind } from "../../../state/document/entry-kind.ts";
import { wholeValue } from "../../../state/document/merge-rule.ts";

const panelSpec = z.object({ port: z.int().min(1).max(65_534) });

/** The port of a manager module that is enabled. */
export function panelEntry(panel: Panel): EntryKind<z.output<typeof panelSpec>> {
  return new EntryKind({
    key: panel,
    schema: panelSpec,
    merge: wholeValue(),
    title: () => `the manager module ${panel}`,
  });
}
