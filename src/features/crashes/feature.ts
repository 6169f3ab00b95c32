import { stat } from "node:fs/promises";
import { join } from "node:path";
import { listLocalOsds, readyMarker } from "../../ceph/daemons/osd.ts";
import type { Feature } from "../../node/feature.ts";
import { CrashReporter } from "./crash-reporter.ts";

/** Posts the crash dumps of this member's daemons to Ceph, and deletes old dumps. */
export const feature: Feature<Record<never, never>> = {
  endpoints: {},
  handlers: {},
  upkeep: (member) => {
    const { cephNode, store, now, log } = member.deps;
    const reporter = new CrashReporter({
      directory: () => cephNode.deps.paths.crash,
      ceph: () => (member.cephView.answers ? cephNode.commands : null),
      osds: async () =>
        Promise.all(
          (await listLocalOsds(cephNode.deps)).map(async ({ osd, uuid }) => {
            const { mtimeMs } = await stat(join(cephNode.deps.paths.dataDir("osd", osd), readyMarker));
            return { osd, uuid, createdAt: mtimeMs };
          }),
        ),
      decisions: () => member.journal.entries(),
      store,
      now,
      log,
    });
    return [
      { follows: [], trouble: "could not report crash dumps to Ceph", run: (signal) => reporter.run(signal) },
    ];
  },
};
