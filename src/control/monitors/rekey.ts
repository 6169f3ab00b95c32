import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { isRefusal, isUnanswered } from "#ceph/command/arguments.ts";
import { adminCapabilities, keyOf, monCapabilities, renderKeyring } from "#ceph/config/keyring.ts";
import { daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { storeFsid } from "#ceph/daemons/mon/mon.ts";
import { lacksMajorityAfterMove } from "#ceph/plan/moves.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { ofKinds } from "#ids/derived.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { type CephAccess, kinds, rekeyBody, rekeyPayload } from "../decisions.ts";
import type { Step } from "../engine/agent.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorDeps, ExecutorTools } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { keyDigest } from "../renew-key.ts";
import type { RebuildDeps } from "./rebuild.ts";

const authTimeoutMs = 15_000;
const electionTimeoutMs = 60_000;

type RekeyDeps = Omit<RebuildDeps, "ceph" | "cancel"> &
  Pick<ExecutorTools, "ceph"> &
  Pick<ExecutorDeps, "members">;

/**
 * Replaces the keys of `client.admin` and `mon.`, because a member that has left knows them. An interrupted run
 * continues where it stopped.
 *
 * The new admin key is first imported into Ceph, and then stored for the members. Then every monitor's host installs
 * the new `mon.` key and restarts its monitor. All hosts do so at once, because monitors with different keys cannot
 * form a quorum. The monitor of an offline host keeps the old key and cannot rejoin. It is created again once it has
 * been out of quorum for the grace period.
 */
export function rekeyExecutor(deps: RekeyDeps): Executor {
  return async (entry, signal) => {
    const { handle } = rekeyBody.parse(entry.body);
    const next = await deps.nextSecrets(entry);
    const before = await deps.secrets();
    const access = await deps.access(signal);
    // A monitor cannot restart at an address that its host no longer has.
    if (lacksMajorityAfterMove(access.monitors, deps.members())) {
      throw new MicrocephError(
        "NO_QUORUM",
        "the keys are replaced after the monitors have moved to their hosts' new addresses",
      );
    }
    if (before.adminKey !== next.adminKey) {
      await changeAdminKey(deps, access, next.adminKey, signal);
      await deps.storeSecrets({ ...before, adminKey: next.adminKey });
    }
    const after = { ...access, adminKey: next.adminKey };
    await deps.adopt(after);
    await deps.storeSecrets(next);
    // Delete any `mon.` key from the auth database. Such a key overrides the monitors' keyrings, so the old key would
    // stay valid forever. `ceph auth rotate mon.` puts a key into the database, and so did earlier versions after a
    // rebuild. The command does nothing if there is no such key.
    await deps.ceph().authRemove("mon.", { deadlineMs: authTimeoutMs, signal });
    const { monMap } = await deps.ceph().quorumStatus({ deadlineMs: electionTimeoutMs, signal });
    const alive = deps.alive();
    const hosts = monMap.monitors.flatMap(({ name }) => alive.get(name) ?? []);
    const payload = { access: after, monKey: next.monKey };
    await deps.handed(entry.id);
    const results = await Promise.allSettled(
      hosts.map((peer) => handOver(deps, entry, peer, payload, signal)),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
    const { quorum } = await deps.ceph().quorumStatus({ deadlineMs: electionTimeoutMs, signal });
    if (quorum.length * 2 <= monMap.monitors.length) {
      throw new MicrocephError("NO_QUORUM", "The monitors have not formed a quorum with their new key yet.");
    }
    return done(
      because(`replaced the keys of client.admin and of the monitors, because ${handle} knew them`, entry),
    );
  };
}

/**
 * Imports the new admin key while authenticating with the current key. If the import fails, an earlier run may already
 * have imported the new key, so this tries to authenticate with the new key.
 */
async function changeAdminKey(
  deps: RekeyDeps,
  access: CephAccess,
  key: string,
  signal: AbortSignal,
): Promise<void> {
  const keyring = renderKeyring([{ entity: "client.admin", key, capabilities: adminCapabilities }]);
  const call = { deadlineMs: authTimeoutMs, signal };
  try {
    await deps.ceph().runWithInput(["auth", "import"], keyring, call);
  } catch (error) {
    if (!isUnanswered(error) && !isRefusal(error, "EACCES")) throw error;
    await deps.adopt({ ...access, adminKey: key });
    try {
      await deps.ceph().run(["auth", "get", "client.admin"], call);
    } catch (second) {
      await deps.adopt(access);
      throw second;
    }
  }
}

/** The monitor's process at the time when the key with this digest had been written to its keyring. */
const staleMonitor = z.object({ key: z.string(), pid: z.number().nullable() });
const staleMonitorKey = "ceph/mon-before-rekey";

/** The step of a monitor's host: writes the new key to the monitor's keyring, and restarts the monitor. */
export function rekeyStep(node: CephNode): Step {
  const { deps, handle } = node;
  return (task, { confirm }) =>
    node.inOrder(async () => {
      const { access, monKey } = rekeyPayload.parse(task.payload);
      await node.configure(access);
      node.commands?.reconnect();
      if (node.monAddress() === null || (await storeFsid(deps, handle)) === undefined) return null;
      const path = join(deps.paths.dataDir("mon", handle), "keyring");
      const text = await readFile(path, "utf8").catch(() => "");
      await confirm();
      if (keyOf(text, "mon.") !== monKey) {
        await writeFileAtomic(
          path,
          renderKeyring([{ entity: "mon.", key: monKey, capabilities: monCapabilities }]),
        );
      }
      // microcephd may have been killed before or after the restart. Only a process that started later has the key.
      const [pid, key] = [await daemonPid(deps, "mon", handle), keyDigest(monKey)];
      const before = staleMonitor.safeParse(deps.memory.get(staleMonitorKey)).data;
      if (before?.key === key && pid !== null && pid !== before.pid) return null;
      deps.memory.put(staleMonitorKey, { key, pid });
      await deps.runner.restart(unitName("mon", handle));
      return null;
    });
}

/**
 * The prefix of the settings that request new keys because a member has left. The member's handle follows the prefix.
 */
export const revokePrefix = "revoke.";
/**
 * The name of the setting that requests new `client.admin` and `mon.` keys although no member has left. A decision that
 * replaces the keys must name a departed peer, so the setting's value is a made-up peer ID for the decision to name
 * (see `placeholderPeerId`).
 */
export const renewSetting = "renew-own-keys";

/**
 * A random peer ID that belongs to no member. Every decision that replaces the keys must name the peer that has left,
 * and the keys are replaced only once for each peer. Naming a real member would therefore suppress the replacement that
 * is needed when that member leaves.
 */
export function placeholderPeerId(random: (size: number) => Uint8Array): PeerId {
  const alphabet = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
  return peerId(`12D3KooW${[...random(44)].map((byte) => alphabet[byte % alphabet.length]).join("")}`);
}

const rekeyed = z.object({ peer: z.string() });

/** The peers that are named by a key replacement decision in the given state. */
export function rekeyedFor(entries: readonly Entry[], state: "done" | "open"): ReadonlySet<string> {
  return new Set(
    ofKinds(entries, kinds.rekey).flatMap((entry) =>
      entry.state === state ? [rekeyed.parse(entry.body).peer] : [],
    ),
  );
}

/** The ID of the last completed key replacement; null if there is none. */
export function lastRekey(entries: readonly Entry[]): string | null {
  return ofKinds(entries, kinds.rekey).findLast(({ state }) => state === "done")?.id ?? null;
}
