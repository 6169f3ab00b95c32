import { z } from "zod";
import { jsonIn } from "#ids/json.ts";
import {
  maintainedOf,
  shutdownOwner as owner,
  type Settings,
  setMaintained,
} from "#node/member/maintained.ts";

const schema = z.object({
  /** True once the member has started again. */
  returned: z.boolean(),
  /** True if the shutdown put the member into maintenance, so that nothing of it is placed elsewhere. */
  maintenance: z.boolean(),
});
export type ShutdownRecord = z.infer<typeof schema>;

export const recordPrefix = "shutdown.member.";
/** This setting exists while a shutdown owns Ceph's `noout` flag. */
export const nooutSetting = "shutdown.noout";

/** The members that take part in a shutdown or have not returned from one, by handle. */
export function shutdownRecords(document: Pick<Settings, "view">): Map<string, ShutdownRecord> {
  return new Map(
    Object.entries(document.view().settings).flatMap(([name, text]): [string, ShutdownRecord][] => {
      const record = name.startsWith(recordPrefix) ? schema.safeParse(jsonIn(text)).data : undefined;
      return record === undefined ? [] : [[name.slice(recordPrefix.length), record]];
    }),
  );
}

/** Whether the member is in maintenance only because of a shutdown, which will end that maintenance by itself. */
export function isMaintainedByShutdown(document: Pick<Settings, "view">, handle: string): boolean {
  return (
    maintainedOf(document, handle)?.owner === owner &&
    shutdownRecords(document).get(handle)?.maintenance === true
  );
}

/** Record that a member takes part. The record comes first, so that a crash never leaves a maintenance that nobody ends. */
export function enterShutdown(document: Settings, handle: string, at: string): void {
  const isMaintained = maintainedOf(document, handle) !== null;
  const maintenance = shutdownRecords(document).get(handle)?.maintenance || !isMaintained;
  document.setSetting(recordPrefix + handle, JSON.stringify({ returned: false, maintenance }));
  if (!isMaintained) setMaintained(document, handle, { at, noout: false, stopped: [], owner });
}

export function recordReturn(document: Settings, handle: string): void {
  const record = shutdownRecords(document).get(handle);
  if (record?.returned === false)
    document.setSetting(recordPrefix + handle, JSON.stringify({ ...record, returned: true }));
}

/** Undo `enterShutdown`. A maintenance that the operator began, before the shutdown or after it, is kept. */
export function leaveShutdown(document: Settings, handle: string): void {
  if (isMaintainedByShutdown(document, handle)) setMaintained(document, handle, null);
  document.setSetting(recordPrefix + handle, null);
}
