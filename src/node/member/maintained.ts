import { z } from "zod";
import { jsonIn } from "../../ids/json.ts";

/** The part of the cluster's document that holds its settings. */
export interface Settings {
  view(): { readonly settings: Readonly<Record<string, string>> };
  setSetting(name: string, value: string | null): void;
}

/** What maintenance has changed for a member, to be put back when it ends. */
const schema = z.object({
  /** ISO 8601; empty where it cannot be read. */
  at: z.string(),
  /** Whether it was maintenance that set the noout of the member's host. */
  noout: z.boolean(),
  /** OSDs that it stopped. */
  stopped: z.array(z.int()),
  /** The feature that began the maintenance and will end it; absent if an operator began it. */
  owner: z.string().optional(),
});
export type Maintained = z.infer<typeof schema>;

/** Name of the setting that remembers it. */
export const maintenancePrefix = "maintenance.";
const settingOf = (handle: string): string => maintenancePrefix + handle;

/** Null for a member that is not in maintenance. */
export function maintainedOf(document: Pick<Settings, "view">, handle: string): Maintained | null {
  const text = document.view().settings[settingOf(handle)];
  if (text === undefined) return null;
  // It says at least that somebody wanted it; what was changed is not known.
  return schema.safeParse(jsonIn(text)).data ?? { at: "", noout: true, stopped: [] };
}

export function setMaintained(
  document: Pick<Settings, "setSetting">,
  handle: string,
  maintained: Maintained | null,
): void {
  document.setSetting(settingOf(handle), maintained === null ? null : JSON.stringify(maintained));
}

/** Whether a member is in maintenance: it is away on purpose, and nothing of it is placed elsewhere. */
export function isMaintained(
  { document }: { readonly document: Pick<Settings, "view"> },
  handle: string,
): boolean {
  return maintainedOf(document, handle) !== null;
}
