import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { isRefusal, isUnanswered } from "../../ceph/command/words.ts";
import { adminCapabilities, keyOf, monCapabilities, renderKeyring } from "../../ceph/config/keyring.ts";
import { unitName } from "../../ceph/daemons/deps.ts";
import { storeFsid } from "../../ceph/daemons/mon.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { writeFileAtomic } from "../../files/atomic-file.ts";
import { type PeerId, peerId } from "../../ids/ids.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { type CephAccess, kinds, rekeyBody, rekeyPayload } from "../decisions.ts";
import type { Step } from "../engine/agent.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorTools } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import type { RebuildDeps } from "./rebuild.ts";

const importMs = 15_000;
const electionMs = 60_000;

type RekeyDeps = Omit<RebuildDeps, "ceph" | "cancel"> & Pick<ExecutorTools, "ceph">;

/**
 * `client.admin` and `mon.` get other keys, because somebody who left knows them. First Ceph takes the administrator's,
 * then it is what members are told, then every monitor's host has the monitors' own and restarts its monitor: they are
 * one after the other no quorum with mixed keys, so all do it at once. Run again it goes on where it was. A monitor
 * whose host is away does not get in again; it is made anew after the grace time.
 */
export function rekeyExecutor(deps: RekeyDeps): Executor {
  return async (entry, signal) => {
    const { handle } = rekeyBody.parse(entry.body);
    const next = await deps.nextSecrets(entry);
    const before = await deps.secrets();
    const access = await deps.access(signal);
    if (before.adminKey !== next.adminKey) {
      await changeAdminKey(deps, access, next.adminKey, signal);
      await deps.keepSecrets({ ...before, adminKey: next.adminKey });
    }
    const after = { ...access, adminKey: next.adminKey };
    await deps.adopt(after);
    await deps.keepSecrets(next);
    // A key there wins over those beside the stores: the former one would open for ever. `ceph auth rotate mon.` puts it
    // there, and earlier versions did where monitors were made anew. Where there is none, this changes nothing.
    await deps.ceph().authRemove("mon.", { deadlineMs: importMs, signal });
    const { monMap } = await deps.ceph().quorumStatus({ deadlineMs: electionMs, signal });
    const alive = deps.alive();
    const hosts = monMap.monitors.flatMap(({ name }) => alive.get(name) ?? []);
    const payload = { access: after, monKey: next.monKey };
    await deps.handed(entry.id);
    const given = await Promise.allSettled(hosts.map((peer) => handOver(deps, entry, peer, payload, signal)));
    const failed = given.find((each) => each.status === "rejected");
    if (failed?.status === "rejected") throw failed.reason;
    const { quorum } = await deps.ceph().quorumStatus({ deadlineMs: electionMs, signal });
    if (quorum.length * 2 <= monMap.monitors.length) {
      throw new MicrocephError("NO_QUORUM", "The monitors have not formed a quorum with their new key yet.");
    }
    return done(because(`replaced the keys of client.admin and mon. that ${handle} knew`, entry));
  };
}

/** By the present key; where that no longer works an earlier run has come as far, and the new one does. */
async function changeAdminKey(
  deps: RekeyDeps,
  access: CephAccess,
  key: string,
  signal: AbortSignal,
): Promise<void> {
  const keyring = renderKeyring([{ entity: "client.admin", key, capabilities: adminCapabilities }]);
  const call = { deadlineMs: importMs, signal };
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

/** What a monitor's host does: the new key beside its store, and its monitor started with it. */
export function rekeyStep(node: CephNode): Step {
  const { deps, handle } = node;
  return (order, { confirm }) =>
    node.inOrder(async () => {
      const { access, monKey } = rekeyPayload.parse(order.payload);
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
      // Also where the key is there already: the daemon may have been killed before this.
      await deps.runner.restart(unitName("mon", handle));
      return null;
    });
}

/** The request that keys are replaced because of a member that left, as a setting: its handle in the name. */
export const revokePrefix = "revoke.";
/** The request that keys are replaced although nobody left, as a setting: for whom the journal then says that it was. */
export const renewSetting = "renew-own-keys";

/**
 * Somebody who never was a member: every replacement of keys is for a peer, and this one is on nobody's account, so that
 * a later leaving of whoever it may be is still followed by one of its own.
 */
export function nobody(random: (size: number) => Uint8Array): PeerId {
  const alphabet = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
  return peerId(`12D3KooW${[...random(44)].map((byte) => alphabet[byte % alphabet.length]).join("")}`);
}

const rekeyed = z.object({ peer: z.string() });

/** Whose leaving has been followed by other keys, done or open. */
export function rekeyedFor(entries: readonly Entry[], state: "done" | "open"): ReadonlySet<string> {
  return new Set(
    entries.flatMap((entry) =>
      entry.kind === kinds.rekey && entry.state === state ? [rekeyed.parse(entry.body).peer] : [],
    ),
  );
}

/** The last decision that replaced keys and is done; null before the first. */
export function lastRekey(entries: readonly Entry[]): string | null {
  return entries.findLast(({ kind, state }) => kind === kinds.rekey && state === "done")?.id ?? null;
}
