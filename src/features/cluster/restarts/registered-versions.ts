import { planRolling, type RollingFacts, type RollingStep } from "#ceph/plan/rolling.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { pollUntil } from "#process/wait-until.ts";

const registrationTimeoutMs = 90_000;

interface RegistrationWait {
  readonly signal: AbortSignal;
  /** The restarts that are still due. If such a daemon is starting, its registration is awaited too. */
  readonly missed?: (facts: RollingFacts) => readonly RollingStep[];
  /** Called with the daemons whose current version Ceph does not report yet. */
  readonly onWait: (daemons: readonly string[]) => void;
  /** The default is 90 seconds. */
  readonly deadlineMs?: number;
  /** The default is two seconds. */
  readonly intervalMs?: number;
}

/**
 * Reads the daemons' versions after a rolling restart. A restart ends when the daemon's admin socket answers, but Ceph
 * reports the former version until the daemon has registered with the monitors. This function waits for that, and
 * returns the last reading if the deadline passes first.
 * @param restarted names such as `mgr.n2`
 */
export async function readRegisteredVersions<Facts extends RollingFacts>(
  read: () => Promise<Facts>,
  restarted: readonly string[],
  { signal, missed, onWait, deadlineMs = registrationTimeoutMs, intervalMs = 2_000 }: RegistrationWait,
): Promise<Facts> {
  // One unanswered query must not fail a job whose restarts have all succeeded.
  const readWithRetries = (): Promise<Facts> => untilAnswered(read, { signal });
  const registered = await pollUntil(
    async () => {
      const facts = await readWithRetries();
      const stale = planRolling(facts, false)
        .map(({ type, id }) => `${type}.${id}`)
        .filter((name) => restarted.includes(name));
      const starting = (missed?.(facts) ?? [])
        .filter(({ type, id }) => facts.starting?.some((one) => one.type === type && one.id === id))
        .map(({ type, id }) => `${type}.${id}`);
      if (stale.length + starting.length === 0) return facts;
      onWait([...stale, ...starting]);
      return undefined;
    },
    { deadlineMs, intervalMs, signal },
  );
  return registered ?? readWithRetries();
}
