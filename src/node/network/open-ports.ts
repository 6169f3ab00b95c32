import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { assertPortFree } from "#process/free-port.ts";
import type { DuplicateGuard } from "../duplicates/duplicate-guard.ts";

interface Startable {
  start(): Promise<void>;
}

export interface PortParts {
  readonly lobby: Startable;
  readonly discovery: Startable;
  readonly duplicates: Pick<DuplicateGuard, "stage" | "own" | "start" | "whenChecked">;
}

export interface PortDeps {
  /** Resolves when all Ceph daemons of this node have been started. */
  readonly startCeph: () => Promise<void>;
  readonly stopped: AbortSignal;
  readonly log: Logger;
}

/**
 * If microcephd cannot open its ports, it starts the Ceph daemons and then exits, so that it is restarted. This is the
 * longest wait for those daemons. Without a limit, an encrypted OSD that waits for the monitors would keep microcephd
 * from restarting, even after the ports have become free.
 */
const startTimeoutMs = 60_000;

/**
 * Opens the lobby and checks that the mesh port is free. Throws PORT_IN_USE or ADDRESS_UNAVAILABLE, which ends
 * microcephd. A member first starts its Ceph daemons, because they need neither port.
 */
export async function openPorts(meshPort: number, parts: PortParts, deps: PortDeps): Promise<void> {
  try {
    await parts.lobby.start();
    await assertPortFree(meshPort);
  } catch (error) {
    if (parts.duplicates.own.binding === "member") await startCephUnlessClone(parts, deps);
    throw error;
  }
}

/**
 * Starts the Ceph daemons although microcephd could not open its ports, unless this machine may be a clone. The check
 * for duplicates needs only outgoing connections, so it still works.
 */
async function startCephUnlessClone(
  { discovery, duplicates }: PortParts,
  { startCeph, stopped, log }: PortDeps,
): Promise<void> {
  if (duplicates.stage === "starting") {
    // This machine's hardware has changed, so it may be a clone, and the check for duplicates could miss the original.
    // Whatever program occupies microcephd's port here probably does so on the original machine too, and the original
    // then cannot answer a probe.
    if (duplicates.own.moved) {
      log.error("this machine might be a clone, so Ceph is not started until microcephd can open its ports");
      return;
    }
    await discovery.start();
    duplicates.start();
    await duplicates.whenChecked();
  }
  if (duplicates.stage !== "running" || stopped.aborted) return;
  log.error("microcephd cannot open its ports; it starts the Ceph daemons of this node and then exits");
  const timeout = delay(startTimeoutMs, undefined, { signal: stopped, ref: false }).catch(() => undefined);
  await Promise.race([startCeph(), timeout]);
}
