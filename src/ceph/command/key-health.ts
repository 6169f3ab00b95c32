import { z } from "zod";
import { clientKeyCheck, type HealthMute, type MuteChange } from "../plan/key-mutes.ts";
import { tolerate } from "./arguments.ts";
import { olderKeyHolders } from "./ciphers.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";

/** Matches Ceph's health checks about keys and tickets of the older type. */
export const olderKeyChecks = /^AUTH_INSECURE_(?:.*KEY_TYPE|KEYS_ALLOWED|KEYS_CREATABLE|SERVICE_TICKETS)$/;

/**
 * The year in which the health mutes that microcephd sets expire. Ceph does not record who set a mute, so this year
 * identifies our mutes. The expiry is set atomically with the mute, and it changes when an operator replaces the mute.
 */
const markYear = 2099;

/** What Ceph's health report says about older keys. */
export interface OlderKeyHealth {
  readonly holders: readonly string[];
  readonly checks: readonly { readonly code: string; readonly count: number }[];
  readonly mutes: readonly HealthMute[];
}

const detailSchema = z.object({
  checks: z.record(
    z.string(),
    z.object({
      summary: z.object({ count: z.number().default(0) }),
      detail: z.array(z.object({ message: z.string().max(1000) })).default([]),
    }),
  ),
  mutes: z
    .array(z.object({ code: z.string(), sticky: z.boolean(), ttl: z.string().default("") }))
    .default([]),
});

export async function olderKeyHealth(ceph: CephCommands, call: CallOptions): Promise<OlderKeyHealth> {
  const report = await query(ceph, ["health", "detail"], detailSchema, call);
  const raised = Object.entries(report.checks).filter(([code]) => olderKeyChecks.test(code));
  const listed = raised.flatMap(([, { detail }]) =>
    detail.flatMap(({ message }) => /^entity (\S+) using /.exec(message)?.[1] ?? []),
  );
  // Ceph's health report truncates a long list of entities (mon_health_max_detail). If the list is truncated, the
  // entities with older keys are read from `auth ls` instead.
  const clientCheck = report.checks[clientKeyCheck];
  const isShortened =
    (clientCheck?.summary.count ?? 0) > listed.filter((one) => /^client\./.test(one)).length;
  return {
    holders: isShortened ? await olderKeyHolders(ceph, call) : listed,
    checks: raised.map(([code, { summary }]) => ({ code, count: summary.count })),
    mutes: report.mutes.map(({ code, sticky, ttl }) => ({
      code,
      sticky,
      isOurs: ttl.startsWith(`${markYear}-`),
    })),
  };
}

export async function changeMute(
  ceph: CephCommands,
  { code, mute }: MuteChange,
  call: CallOptions,
): Promise<void> {
  if (mute === "none") {
    await ceph.run(["health", "unmute", code], call);
    return;
  }
  // The mute expires in the middle of `markYear`, so that its expiry falls in that year even if a clock is wrong.
  const ttl = `${Math.floor((Date.UTC(markYear, 6) - Date.now()) / 1000)}s`;
  const command = ["health", "mute", code, ttl, ...(mute === "sticky" ? ["--sticky"] : [])];
  // ENOENT: the check has cleared in the meantime.
  await ceph.run(command, call).catch(tolerate("ENOENT"));
}
