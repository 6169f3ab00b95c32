import { setTimeout as pause } from "node:timers/promises";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { DaemonBody } from "../decisions.ts";
import { settingsOf } from "./placed-daemons.ts";
import { specFor, specOn } from "./placed-spec.ts";

/** Milliseconds between looks at the document while a host works on a decision. */
const lookMs = 500;

/** Whether a daemon that was decided on is wanted still, with these settings; managers and the like always are. */
export function isStillWanted(
  body: DaemonBody,
  host: PeerId | null,
  services: Readonly<Record<string, Json>>,
): boolean {
  if (body.type === "mgr" || body.type === "mds") return true;
  const spec = specFor(body.type, services);
  if (spec === null || settingsOf(host === null ? spec : specOn(spec, host)) !== settingsOf(body))
    return false;
  return spec.count > 0 || host === null || spec.targets.includes(host);
}

/** Its result, or null as soon as it is no longer needed: then it is told to stop, and not waited for. */
export async function whileWanted<T>(
  isWanted: () => boolean,
  work: (signal: AbortSignal) => Promise<T>,
  signal: AbortSignal,
): Promise<{ readonly result: T } | null> {
  const ended = new AbortController();
  const both = AbortSignal.any([signal, ended.signal]);
  const change = async (): Promise<null> => {
    while (isWanted()) await pause(lookMs, undefined, { signal: both, ref: false });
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
