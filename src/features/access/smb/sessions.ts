import { z } from "zod";
import { type Account, account, hasSamePassword } from "#features/access/users/accounts.ts";
import type { ServedShare } from "./served.ts";

/** The output of `smbstatus --processes --json`. */
const sessionsSchema = z.object({
  sessions: z.record(
    z.string(),
    z.object({ uid: z.int(), server_id: z.object({ pid: z.string().regex(/^[1-9]\d*$/) }) }),
  ),
});

/**
 * Whether the sessions of `former` may continue as `present`. They end with the password that they were opened with. A
 * user who is added again gets the same name and number.
 */
export function keepsSessions(former: Account, present: Account): boolean {
  const isSameUser = (["name", "uid", "createdAt"] as const).every((key) => former[key] === present[key]);
  return isSameUser && hasSamePassword(former, present);
}

/** The shares without the access of all other users. Their sessions are ended, so their loss of access closes no share. */
export function sharesOfUsers(shares: readonly ServedShare[], kept: readonly Account[]): ServedShare[] {
  const isKept = (user: string): boolean => kept.some(({ name }) => name === user);
  return shares.map((one) => ({
    ...one,
    writers: one.writers.filter(isKept),
    readers: one.readers.filter(isKept),
  }));
}

/** The IDs of the processes that serve any user except the given ones. A client that is still signing in is no user yet. */
export function processesOfOthers(status: unknown, kept: readonly Account[]): string[] {
  return Object.values(sessionsSchema.parse(status).sessions)
    .filter(({ uid }) => account.shape.uid.safeParse(uid).success && !kept.some((one) => one.uid === uid))
    .map(({ server_id: server }) => server.pid);
}
