import { listLocalOsds } from "../../ceph/daemons/osd.ts";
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
      osds: () => listLocalOsds(cephNode.deps),
      store,
      now,
      log,
    });
    return [
      { follows: [], trouble: "could not report crash dumps to Ceph", run: (signal) => reporter.run(signal) },
    ];
  },
};
