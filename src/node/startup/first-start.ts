import { readFileSync } from "node:fs";
import { z } from "zod";
import type { Json } from "#ids/json.ts";

const recordSchema = z.object({ boot: z.string(), at: z.number() });
const key = "first-start";

export interface StartStore {
  get(key: string): Json | undefined;
  put(key: string, value: Json): void;
}

/** The kernel's ID of this boot (random(4)); empty if it cannot be read. */
export function bootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return "";
  }
}

/**
 * When the daemon first started in this boot, in milliseconds since the epoch. The join window counts from that
 * time, so a reboot opens the window again and a restart of the daemon does not.
 */
export function firstStart(store: StartStore, boot: string, now: number): number {
  const before = recordSchema.safeParse(store.get(key));
  if (boot !== "" && before.success && before.data.boot === boot && before.data.at <= now)
    return before.data.at;
  store.put(key, { boot, at: now });
  return now;
}
