import { statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { hostTaskDirectory } from "#node/installation/package-trial.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { type LocalHost, localHost } from "./local-host.ts";
import { readSystemState } from "./system-state.ts";

/** How many updates of its operating system the node could install, and why it may lack others. */
export const waitingUpdatesFact: FactKind<{ count: number; gaps: string; failingSince: number | null }> = {
  key: "systemUpdates",
  schema: z.object({ count: z.int().min(0), gaps: z.string().max(400), failingSince: z.number().nullable() }),
};

const hourMs = 3_600_000;
/** A mirror's outage causes no alert if the next weekly window succeeds. */
const overdueMs = 8 * 24 * hourMs;
const update = run("repeatReboot", { reboot: "if-needed", systemUpdates: true });

const waiting = defineCondition<{ counts: readonly string[] }>({
  code: "SYSTEM_UPDATES_AVAILABLE",
  severity: "info",
  problem: ({ counts }) => say`updates of the operating system are waiting: ${counts.join(", ")}`,
  advice: say`To install them on one {host|node} at a time, ${update}`,
});

const incomplete = defineCondition<{ names: readonly string[]; gaps: string; isOverdue: boolean }>({
  code: "SYSTEM_UPDATES_INCOMPLETE",
  severity: ({ isOverdue }) => (isOverdue ? "warning" : "info"),
  problem: ({ names, gaps }) =>
    say`the operating system of ${names.join(", ")} may lack updates. On ${names[0] ?? ""}, ${gaps}`,
  advice: say`Correct any missing or wrong source, and install any package that is kept back with apt. To check for updates and install them, ${update}`,
});

export function waitingUpdatesConditions(cluster: KnowsMembers, now: number): Condition[] {
  const { nodes } = cluster.document.view();
  const hosts = namedMembers(cluster)
    .flatMap(({ id, name }) => {
      const fact = readFact(waitingUpdatesFact, nodes[id]);
      return fact ? [{ name, ...fact, isOverdue: now - (fact.failingSince ?? now) > overdueMs }] : [];
    })
    .sort((a, b) => Number(b.isOverdue) - Number(a.isOverdue) || a.name.localeCompare(b.name));
  const counts = hosts.filter(({ count }) => count > 0).map(({ count, name }) => `${count} on ${name}`);
  const lacking = hosts.filter(({ gaps }) => gaps !== "");
  return [
    ...(counts.length > 0 ? [waiting.raise({ counts })] : []),
    ...(lacking[0] ? [incomplete.raise({ ...lacking[0], names: lacking.map(({ name }) => name) })] : []),
  ];
}

/** Publishes what apt knows without contacting a server. apt runs only after `aptFiles` have changed, and once a day. */
export function waitingUpdatesReconciler(
  member: MemberContext,
  host: LocalHost = localHost(member.options.settings),
  aptFiles: readonly string[] = ["/var/lib/dpkg/status", "/var/lib/apt/lists"],
): Reconciler {
  let surveyed = "";
  return {
    triggers: [],
    failureMessage: "could not check for updates of the operating system",
    run: async () => {
      if (host.installation !== "deb") return;
      const directory = hostTaskDirectory(member.options.settings.stateDir);
      const now = member.deps.now();
      const changes = aptFiles.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs);
      const inputs = [Math.floor(now / (24 * hourMs)), ...changes].join();
      if (inputs !== surveyed && !host.isDpkgBusy()) {
        // A survey that fails is not repeated at every run either.
        surveyed = inputs;
        await host.runScript("survey", directory);
      }
      const { updates, failingSince } = await readSystemState(directory, host.bootId, now);
      const count = updates?.installable ?? 0;
      const gaps = updates?.gaps.join(", and ").slice(0, 400) ?? "";
      const fact = count === 0 && gaps === "" ? null : { count, gaps, failingSince };
      const published = readFact(waitingUpdatesFact, member.document.view().nodes[member.self]) ?? null;
      if (!isDeepStrictEqual(fact, published)) member.reconcilers.report(waitingUpdatesFact, fact);
    },
  };
}
