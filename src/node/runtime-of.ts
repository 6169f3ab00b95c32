import { notInitialized } from "#api/not-initialized.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { CephAccess } from "#control/decisions.ts";
import { MicrocephError, noCeph } from "#errors/microceph-error.ts";
import { startupObstacle } from "./duplicates/duplicate-text.ts";
import type { JobTools } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { KnowsCephAccess, RunsCephCommands, WaitsForEvents } from "./member/member-roles.ts";
import type { NodeContext } from "./node-context.ts";

/** The components that run on a member. Throws NOT_INITIALIZED if this node is not a member. */
export function runtimeOf(daemon: NodeContext): MemberContext {
  if (daemon.cluster !== null) return daemon.cluster;
  assertStarted(daemon);
  throw notInitialized(daemon.membership.lifecycle.state);
}

/** Throws DUPLICATE_NODE on a blocked machine, and NOT_READY during the startup check for duplicates. */
export function assertStarted({ duplicates }: NodeContext): void {
  const obstacle = startupObstacle(duplicates);
  if (obstacle === null) return;
  throw new MicrocephError(duplicates.stage === "blocked" ? "DUPLICATE_NODE" : "NOT_READY", obstacle);
}

/** How long a job waits for a new member to receive Ceph's configuration. */
const knownMs = 60_000;

/**
 * Like `commandsOf`, but waits, because a new member receives Ceph's configuration shortly after it joins.
 * Throws NOT_INITIALIZED after the timeout.
 */
export async function commandsOnceKnown(
  cluster: RunsCephCommands & WaitsForEvents,
  { report, signal }: Pick<JobTools, "report" | "signal">,
): Promise<CephCommands> {
  const { cephNode, events } = cluster.deps;
  const deadline = AbortSignal.timeout(knownMs);
  while (cephNode.commands === null && !deadline.aborted) {
    report(0, "waiting for this node to receive Ceph's configuration");
    await events.next(signal, 1_000);
  }
  return commandsOf(cluster);
}

/** Throws NOT_INITIALIZED until this node has received Ceph's configuration. */
export function commandsOf(cluster: RunsCephCommands): CephCommands {
  const { commands } = cluster.deps.cephNode;
  if (commands === null) throw noCeph();
  return commands;
}

/** Throws NOT_INITIALIZED until this node has received Ceph's configuration. */
export function accessOf(cluster: KnowsCephAccess): CephAccess {
  const { access } = cluster.deps.cephNode;
  if (access === null) throw noCeph();
  return access;
}

type RunsDaemons<Deps> = { readonly deps: { readonly cephNode: { readonly deps: Deps } } };

/** What the functions in `ceph/daemons` need to manage this member's daemons. */
export const daemonDepsOf = <Deps>(member: RunsDaemons<Deps>): Deps => member.deps.cephNode.deps;
export const pathsOf = <Paths>(member: RunsDaemons<{ paths: Paths }>): Paths => daemonDepsOf(member).paths;
export const runnerOf = <T>(member: RunsDaemons<{ runner: T }>): T => daemonDepsOf(member).runner;
export const diskGuardOf = <T>(member: RunsDaemons<{ guard: T }>): T => daemonDepsOf(member).guard;
