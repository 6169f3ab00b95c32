import { setTimeout as pause } from "node:timers/promises";
import type { PeerId } from "#ids/ids.ts";
import type { DaemonBody } from "../decisions.ts";
import type { DesiredServices } from "./daemon-kind.ts";
import { desiredFingerprint } from "./own-settings.ts";
import type { KindRegistry } from "./registry.ts";
import { desiredSpec } from "./service-kind.ts";

const pollIntervalMs = 500;

/** Whether the desired state still includes this deployment. Always true for managers and metadata servers. */
export function isStillDesired(
  registry: KindRegistry,
  body: DaemonBody,
  host: PeerId | null,
  services: DesiredServices,
): boolean {
  const kind = registry.services.find(({ type }) => type === body.type);
  if (kind === undefined) return true;
  const spec = desiredSpec(kind, services);
  if (
    spec === null ||
    desiredFingerprint(kind, spec, host, body) !== kind.fingerprint(kind.config.parse(body))
  )
    return false;
  return spec.count > 0 || host === null || spec.targets.includes(host);
}

/** Whether a service's daemon on this host may be replaced by one elsewhere, because the operator did not name the host. */
export function isMovable(
  registry: KindRegistry,
  type: string,
  host: PeerId,
  services: DesiredServices,
): boolean {
  const kind = registry.services.find((one) => one.type === type);
  return kind !== undefined && desiredSpec(kind, services)?.targets.includes(host) !== true;
}

/**
 * Returns the result of the work, or null as soon as `isDesired` becomes false. The work is then aborted and not
 * awaited.
 */
export async function whileDesired<T>(
  isDesired: () => boolean,
  work: (signal: AbortSignal) => Promise<T>,
  signal: AbortSignal,
): Promise<{ readonly result: T } | null> {
  const ended = new AbortController();
  const both = AbortSignal.any([signal, ended.signal]);
  const change = async (): Promise<null> => {
    while (isDesired()) await pause(pollIntervalMs, undefined, { signal: both, ref: false });
    return null;
  };
  const working = work(both).then((result) => ({ result }));
  try {
    return await Promise.race([working, change()]);
  } finally {
    ended.abort();
    working.catch(() => undefined);
  }
}
