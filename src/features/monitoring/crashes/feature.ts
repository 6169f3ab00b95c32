import { stat } from "node:fs/promises";
import { join } from "node:path";
import { unchangedIf } from "#api/contract/outcome.ts";
import { listLocalOsds, readyMarker } from "#ceph/daemons/osd/osd.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { say, withCommand, worded } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Feature } from "#node/feature.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { crashEndpoints } from "./contract.ts";
import { CrashReporter } from "./crash-reporter.ts";

const daemonKilled = defineCondition<{ member: MemberRef; daemon: string }>({
  code: "DAEMON_KILLED",
  severity: "warning",
  subject: ({ member, daemon }) => ({ member, ...(daemon.startsWith("osd.") && { daemon }) }),
  problem: ({ member: { name }, daemon }) =>
    say`${worded(say`${daemon}`, say`a storage service`)} on ${name} keeps being killed, most likely because ${name} runs out of memory`,
  advice: ({ member }) =>
    say`check that${withCommand("showOutOfMemory")} on ${member.name}, and stop other programs or add memory there`,
});

/** `killed` are the daemons of the member that keep being killed by signal 9. */
function killConditions(member: MemberRef, killed: readonly string[]): Condition[] {
  return killed.map((daemon) => daemonKilled.raise({ member, daemon }));
}

/** Posts the crash dumps of this member's daemons to Ceph, deletes old dumps, and reports killed daemons. */
export const feature: Feature<typeof crashEndpoints> = {
  endpoints: crashEndpoints,
  handlers: {
    archiveCrashes: async (_, { cluster, signal }) => {
      const reports = await commandsOf(cluster).run(["crash", "ls-new"], { signal });
      const isNone = Array.isArray(reports) && reports.length === 0;
      if (!isNone) await commandsOf(cluster).run(["crash", "archive-all"], { signal });
      return unchangedIf(isNone);
    },
  },
  conditions: (node, { members }) => {
    const nodes = node.cluster?.document.view().nodes ?? {};
    return members.flatMap(({ id, name, presence }) =>
      presence === "failed" ? [] : killConditions({ id, name }, nodes[id as PeerId]?.killed ?? []),
    );
  },
  reconcilers: (member) => {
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
      {
        triggers: [],
        failureMessage: "could not report crash dumps to Ceph",
        run: (signal) => reporter.run(signal),
      },
    ];
  },
};
