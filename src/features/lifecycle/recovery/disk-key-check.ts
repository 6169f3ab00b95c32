import type { Logger } from "pino";
import { isUnanswered } from "#ceph/command/arguments.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import {
  canUnlock,
  type EncryptedOsd,
  isKeyOf,
  type KeyStore,
  keyPath,
  restoreKey,
} from "#ceph/daemons/osd/osd-encryption.ts";
import { encryptedDevices, osdParts } from "#ceph/daemons/osd/osd-parts.ts";
import type { Exclusive } from "#ceph/disks/exclusive.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import type { DiskKeysReply } from "./contract.ts";

const shortestIntervalMs = policyDelayMs("diskKeyCheck");
/** The time until the next check of an OSD. A hung disk keeps each cryptsetup process, so it is retried rarely. */
const intervalMs = {
  opens: 300_000,
  lost: shortestIntervalMs,
  unanswered: shortestIntervalMs,
  unreadable: 3_600_000,
} as const;
type Verdict = keyof typeof intervalMs;

export interface DiskKeyCheckDeps {
  readonly daemons: Pick<DaemonDeps, "paths" | "run" | "keys">;
  readonly diskTurns: Pick<Exclusive, "run">;
  /** False if the OSD was purged or destroyed. That deletes its key on purpose. */
  readonly isInUse: (uuid: string) => Promise<boolean>;
  readonly record: (uuid: string, isLost: boolean) => void;
  readonly log: Pick<Logger, "warn">;
  readonly now: () => number;
}

/**
 * Monitors that were rolled back or rebuilt may have an outdated encryption key for an OSD, or none. Such an OSD keeps
 * running until its host restarts, and then stays locked forever. This check therefore keeps the last working key of
 * each local OSD in memory, and gives it back to the monitors.
 */
export class DiskKeyCheck {
  readonly #deps: DiskKeyCheckDeps;
  readonly #workingKeys = new Map<string, string>();
  readonly #last = new Map<string, { readonly verdict: Verdict; readonly at: number; dueAt: number }>();

  constructor(deps: DiskKeyCheckDeps) {
    this.#deps = deps;
  }

  /** Brings the next checks forward, because the monitors may have changed. */
  hurry(): void {
    for (const last of this.#last.values()) {
      if (last.verdict === "opens") last.dueAt = last.at + shortestIntervalMs;
    }
  }

  /**
   * Checks the local OSDs that are `due`, or `all` of them. A lost key is recorded at the second miss, because saved keys
   * are restored just after a rebuild. In the mode `final`, no keys are expected any more, so one miss is enough.
   */
  async run(mode: "due" | "all" | "final"): Promise<DiskKeysReply> {
    const { daemons, diskTurns, record, log, now } = this.#deps;
    const store = daemons.keys();
    const found: Record<Verdict, number[]> = { opens: [], lost: [], unanswered: [], unreadable: [] };
    const osds = await listLocalOsds(daemons);
    for (const uuid of this.#workingKeys.keys()) {
      if (!osds.some((osd) => osd.uuid === uuid || osd.unreadable !== undefined))
        this.#workingKeys.delete(uuid);
    }
    for (const { osd, uuid, unreadable } of osds) {
      if (unreadable !== undefined) {
        found.unreadable.push(osd);
        continue;
      }
      const last = this.#last.get(uuid);
      if (store === null || (mode === "due" && last && now() < last.dueAt)) continue;
      const target = { osd, uuid, devices: encryptedDevices(uuid, await osdParts(daemons, osd)) };
      // `disk rotate-key` takes the same turn.
      const verdict = await diskTurns
        .run([`key of osd.${osd}`], () => this.#check(store, target))
        .catch((error: unknown): Verdict => {
          log.warn({ osd, error: messageOf(error) }, "could not check the OSD's encryption key");
          return isUnanswered(error) ? "unanswered" : "unreadable";
        });
      this.#last.set(uuid, { verdict, at: now(), dueAt: now() + intervalMs[verdict] });
      found[verdict].push(osd);
      if (verdict === "opens") record(uuid, false);
      if (verdict === "lost" && (mode === "final" || last?.verdict === "lost")) record(uuid, true);
    }
    return { lost: found.lost, unchecked: [...found.unanswered, ...found.unreadable] };
  }

  async #check(store: KeyStore, target: EncryptedOsd): Promise<Verdict> {
    const { daemons, isInUse, log } = this.#deps;
    const { osd, uuid, devices } = target;
    if (devices.length === 0) return "opens";
    const stored = await store.secret(keyPath(uuid));
    if (stored !== undefined && (await isKeyOf(daemons, target, stored))) {
      this.#workingKeys.set(uuid, stored);
      return "opens";
    }
    if ((await canUnlock(daemons, store, target)) || !(await isInUse(uuid))) return "opens";
    const known = this.#workingKeys.get(uuid);
    if (known === undefined || !(await isKeyOf(daemons, target, known))) return "lost";
    await restoreKey(store, uuid, known);
    log.warn(
      { osd },
      "the monitors had lost the OSD's encryption key, so it was restored from this node's memory",
    );
    return "opens";
  }
}
