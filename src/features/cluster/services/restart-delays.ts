import { openFiles } from "#api/contract/services.ts";
import { writerTimeoutMs } from "#control/services/daemon-kind.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { shortList } from "#ids/counted.ts";
import type { PeerId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { askMember } from "#node/member-job.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { pollUntil } from "#process/wait-until.ts";

/** Returns a warning, without a final full stop, for each affected service whose move or restart causes a long pause or ends writes. */
export async function restartDelays(
  cluster: MemberContext,
  isAffected: (host: PeerId) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const { kinds, deps } = cluster.deps.cephNode;
  const delays = kinds.services.flatMap((kind) =>
    placedOn(cluster, kind).map(async ([{ id, name, alive }, daemon]) => {
      if (daemon === undefined || !isAffected(id)) return null;
      const warning =
        kind.restartDelay?.(daemon.config, deps) ??
        (alive ? writersWarning(cluster, kind, id, signal) : null);
      return warning?.catch((error: unknown) => {
        signal.throwIfAborted();
        return `The clients of the ${kind.title} on ${name} could not be listed, so their pause is unknown: ${messageOf(error)}`;
      });
    }),
  );
  return (await Promise.all(delays)).flatMap((delay) => delay ?? []);
}

/**
 * Waits a bounded time for the writers of the gateways that have stayed on a host, because its reboot ends their
 * handles. The gateways that move wait by themselves, in `awaitWriters`.
 */
export async function awaitWritersOn(
  cluster: MemberContext,
  host: PeerId,
  signal: AbortSignal,
  onWait: () => void,
): Promise<void> {
  const gateways = cluster.deps.cephNode.kinds.services.filter((kind) =>
    placedOn(cluster, kind).some(([{ id }, daemon]) => id === host && daemon !== undefined),
  );
  const isIdle = async (): Promise<true | undefined> => {
    // A gateway that cannot list its files may hang, and its writers would not finish.
    const answers = await Promise.allSettled(
      gateways.map((kind) => writersWarning(cluster, kind, host, signal)),
    );
    if (answers.every((answer) => answer.status === "rejected" || answer.value === null)) return true;
    onWait();
    return undefined;
  };
  await pollUntil(isIdle, { deadlineMs: writerTimeoutMs, intervalMs: 500, signal });
}

async function writersWarning(
  cluster: MemberContext,
  { title, endangeredFilesRoute }: ServiceKind,
  host: PeerId,
  signal: AbortSignal,
): Promise<string | null> {
  if (endangeredFilesRoute === undefined) return null;
  const request = { method: "GET", path: endangeredFilesRoute.path, body: null } as const;
  const files = openFiles.parse(await askMember(cluster, host, request, { deadlineMs: 10_000, signal }));
  if (files.length === 0) return null;
  const names = shortList(
    files.map(({ file }) => JSON.stringify(file)),
    5,
  );
  return `The ${title} may be unable to keep these files open while it moves or restarts, so close the programs that are writing them: ${names}`;
}
