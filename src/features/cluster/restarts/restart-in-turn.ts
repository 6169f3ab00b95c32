import { z } from "zod";
import {
  planMissed,
  planRolling,
  type RollingFacts,
  type RollingStep,
  refusedLeap,
  shortVersion,
} from "#ceph/plan/rolling.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { adviceOf } from "#features/cluster/permits/judge.ts";
import { checkSeries, seriesRefusal } from "#features/cluster/permits/series.ts";
import type { MemberWork, Remembers } from "#node/define-job.ts";
import type { RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { type DaemonVersions, readDaemonVersions } from "./daemon-versions.ts";
import { programsOfMembers, stuckUnits } from "./member-programs.ts";
import { severalRanks } from "./metadata-ranks.ts";
import { readRegisteredVersions } from "./registered-versions.ts";
import { untilTurn } from "./restart-turn.ts";
import { rollingOf } from "./rolling-restart.ts";

const callTimeoutMs = 30_000;

export const rollingMemory = z.object({
  steps: z.array(z.object({ type: z.string(), id: z.string(), host: z.string() })),
  done: z.array(z.string()),
  warnings: z.array(z.string()),
  /** The daemons that ran on each host when the change took effect. */
  earlier: z.record(z.string(), z.array(z.string())).default({}),
});

// No button: the page cannot accept the interruption of a restart.
const adviceWithoutForce =
  "To accept the interruption and restart the daemons, run `microceph cluster upgrade run --all --force`. That command also upgrades Ceph if a newer release is installed";

interface InTurn {
  /** The types of the daemons to restart; null means all. */
  readonly types: readonly string[] | null;
  /** The types that the caller restarts afterwards. */
  readonly postponed?: readonly string[];
  /** Also restart the daemons that already run the installed version. */
  readonly all: boolean;
  /** Absent if the command has no --force. */
  readonly force?: boolean;
  /** Whether an OSD restarts although some data has no other replica. */
  readonly acceptsDowntime?: boolean;
  /** Whether a Ceph release that waits for approval counts as installed. Only `cluster upgrade run` sets it. */
  readonly withPending?: boolean;
  /** Runs after the checks have passed and before the first restart. It may run again after a crash. */
  readonly prepare?: (facts: DaemonVersions) => Promise<void>;
}

interface Restarts {
  readonly restarted: string[];
  readonly warnings: string[];
  /** The versions after the last restart. */
  readonly versions: DaemonVersions;
}

/**
 * Restarts daemons one at a time, each only while all data is complete and available without it. After an interruption
 * it continues with the remaining daemons. Finally, it restarts the daemons that were starting when the
 * plan was made. Throws UPGRADE_BLOCKED, and NOT_READY if a restarted service does not answer in the end.
 */
export async function restartInTurn(
  request: InTurn,
  tools: MemberWork & Remembers<z.infer<typeof rollingMemory>, unknown>,
): Promise<Restarts> {
  const { types, all, force = false, acceptsDowntime = false, withPending = false, prepare } = request;
  const cluster = runtimeOf(tools.daemon);
  let memory = rollingMemory.safeParse(tools.memory).data;
  const isSelected = ({ type }: RollingStep): boolean =>
    (types === null || types.includes(type)) && !request.postponed?.includes(type);
  const checkVersions = async (facts: RollingFacts, plan: RollingStep[]): Promise<void> => {
    const refused = await versionObstacle(cluster, facts, plan, tools.signal);
    if (refused !== null) throw new MicrocephError("UPGRADE_BLOCKED", refused);
  };
  await untilTurn(tools, force);
  if (memory === undefined) {
    const facts = await readDaemonVersions(cluster, tools.signal, withPending);
    const wanted = planRolling(facts, all).filter(isSelected);
    await checkVersions(facts, wanted);
    const call = { deadlineMs: callTimeoutMs, signal: tools.signal };
    const advice = request.force === undefined ? adviceWithoutForce : undefined;
    const repaired = withPending ? facts.members.flatMap(stuckUnits) : [];
    // The preparation changes the cluster, so it must not precede restarts that would be refused.
    const lasting = force ? null : await checkSeries(cluster, wanted, call, { acceptsDowntime, repaired });
    if (lasting !== null) {
      const hint = adviceOf([lasting]);
      throw new MicrocephError("UPGRADE_BLOCKED", hint ? lasting.text : seriesRefusal(lasting, advice), {
        hint,
      });
    }
    await prepare?.(facts);
    // The preparation of an update restarts daemons itself.
    const isUpdate = withPending && facts.members.some(({ programs }) => programs?.candidate_ceph);
    const left = isUpdate
      ? planRolling(await readDaemonVersions(cluster, tools.signal), all).filter(isSelected)
      : wanted;
    const steps = left.map(({ type, id, host }) => ({ type, id, host }));
    const units = (await programsOfMembers(cluster, tools.signal)).flatMap(
      ({ handle, programs }): [string, string[]][] =>
        programs?.running_units ? [[handle, [...programs.running_units]]] : [],
    );
    memory = { steps, done: [], warnings: [], earlier: Object.fromEntries(units) };
    tools.remember(memory);
  }
  const { steps, done, warnings, earlier } = memory;
  const work = rollingOf(tools, force, warnings, { acceptsDowntime });
  const missedIn = (facts: RollingFacts): RollingStep[] =>
    planMissed(facts, all, steps, earlier).filter(isSelected);
  const { services } = cluster.deps.cephNode.kinds;
  const planned = steps.length;
  for (;;) {
    for (const [index, step] of steps.entries()) {
      const name = `${step.type}.${step.id}`;
      if (done.includes(name)) continue;
      const percent = index < planned ? Math.floor((100 * index) / (planned + 1)) : 99;
      await work.restart(percent, step);
      done.push(name);
      tools.remember(memory);
    }
    if (steps.length > 0) await work.calm(99, "finishing");
    await work.answering(
      99,
      services.filter(({ type }) => steps.some((step) => step.type === type)),
    );
    const read = (): Promise<DaemonVersions> => readDaemonVersions(cluster, tools.signal, false);
    const versions = await readRegisteredVersions(read, done, {
      signal: tools.signal,
      missed: missedIn,
      onWait: (names) => tools.report(99, `waiting for Ceph to report the version of ${names.join(", ")}`),
    });
    const missed = missedIn(versions);
    if (missed.length === 0) return { restarted: done, warnings, versions };
    await checkVersions(versions, missed);
    steps.push(...missed.map(({ type, id, host }) => ({ type, id, host })));
    tools.remember(memory);
  }
}

/** Why these daemons cannot switch to the installed version; null if they can. */
export async function versionObstacle(
  cluster: RunsCephCommands,
  facts: RollingFacts,
  steps: ReturnType<typeof planRolling>,
  signal: AbortSignal,
): Promise<string | null> {
  const leap = refusedLeap(facts);
  if (leap !== null) return leap;
  const release = (version: string): string | undefined => shortVersion(version).split(".")[0];
  const isNewer = steps.some(
    ({ type, running, installed }) => type === "mds" && release(running) !== release(installed),
  );
  return isNewer ? severalRanks(commandsOf(cluster), { deadlineMs: callTimeoutMs, signal }) : null;
}
