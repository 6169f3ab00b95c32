import { z } from "zod";
import { jsonIn } from "#ids/json.ts";

/** The part of the cluster's document that holds its settings. */
export interface Settings {
  view(): { readonly settings: Readonly<Record<string, string>> };
  setSetting(name: string, value: string | null): void;
}

/**
 * The changes that were made when a member entered maintenance. They are stored so that they can be reverted when the
 * maintenance ends.
 */
const schema = z.object({
  /** When the maintenance began, in ISO 8601; empty if the record is unreadable. */
  at: z.string(),
  /** Whether the maintenance set the `noout` flag on the member's host. */
  noout: z.boolean(),
  /** The OSDs that the maintenance stopped. */
  stopped: z.array(z.int()),
  /** The feature that began the maintenance and will end it; absent if an operator began it. */
  owner: z.string().optional(),
});
export type Maintained = z.infer<typeof schema>;

/** The prefix of the settings that store each member's maintenance state. The member's handle follows the prefix. */
export const maintenancePrefix = "maintenance.";
const settingOf = (handle: string): string => maintenancePrefix + handle;

/** Null for a member that is not in maintenance. */
export function maintainedOf(document: Pick<Settings, "view">, handle: string): Maintained | null {
  const text = document.view().settings[settingOf(handle)];
  if (text === undefined) return null;
  // If the stored value cannot be parsed, the member still counts as in maintenance. It is then unknown which OSDs were
  // stopped, and `noout` is assumed to be set.
  return schema.safeParse(jsonIn(text)).data ?? { at: "", noout: true, stopped: [] };
}

export function setMaintained(
  document: Pick<Settings, "setSetting">,
  handle: string,
  maintained: Maintained | null,
): void {
  document.setSetting(settingOf(handle), maintained === null ? null : JSON.stringify(maintained));
}

/** Whether a member is in maintenance. Such a member may be offline on purpose, so its daemons are not replaced. */
export function isMaintained(
  { document }: { readonly document: Pick<Settings, "view"> },
  handle: string,
): boolean {
  return maintainedOf(document, handle) !== null;
}

/** The owner of the maintenance that all members enter when the whole cluster shuts down. */
export const shutdownOwner = "shutdown";

/** The owner of the maintenance that a host begins when it is shut down. Any other owner takes such a maintenance over. */
export const rebootOwner = "reboot";

/** The owner of a maintenance in which only microcephd restarts, and all other daemons keep running. */
export const installationOwner = "installation";

/**
 * Whether a member is in a maintenance for which its services move. In a shutdown of the cluster, nobody could take
 * them. During an installation, moving them would interrupt the clients for nothing.
 */
export function isHandingOver(
  { document }: { readonly document: Pick<Settings, "view"> },
  handle: string,
): boolean {
  const record = maintainedOf(document, handle);
  return record !== null && record.owner !== shutdownOwner && record.owner !== installationOwner;
}
