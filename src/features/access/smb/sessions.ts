import { z } from "zod";
import { type Account, account, hasSamePassword } from "#features/access/users/accounts.ts";
import type { Login } from "./samba-config.ts";
import type { ServedShare } from "./served.ts";

/** The output of `smbstatus --processes --json`. */
const sessionsSchema = z.object({
  sessions: z.record(
    z.string(),
    z.object({ uid: z.int(), server_id: z.object({ pid: z.string().regex(/^[1-9]\d*$/) }) }),
  ),
});

export function sessionsIn(
  status: unknown,
): { readonly id: string; readonly uid: number; readonly pid: string }[] {
  const { sessions } = sessionsSchema.parse(status);
  return Object.entries(sessions).map(([id, { uid, server_id: server }]) => ({ id, uid, pid: server.pid }));
}

/**
 * The present logins whose sessions may continue. Sessions end with the password that they were opened with. A user who is
 * added again gets the same name and number.
 */
export function keepingSessions(former: readonly Login[], present: readonly Login[]): Login[] {
  const byName = new Map(former.map((one) => [one.name, one]));
  return present.filter((now) => {
    const old = byName.get(now.name);
    const isSame = (key: "uid" | "createdAt" | "hash"): boolean => old?.[key] === now[key];
    return (
      old !== undefined && isSame("uid") && isSame("createdAt") && isSame("hash") && hasSamePassword(old, now)
    );
  });
}

/** The shares without the access of all other users. Their sessions are ended, so their loss of access closes nothing else. */
export function sharesOfUsers(shares: readonly ServedShare[], kept: readonly Account[]): ServedShare[] {
  const names = new Set(kept.map(({ name }) => name));
  const isKept = (user: string): boolean => names.has(user);
  return shares.map((one) => ({
    ...one,
    writers: one.writers.filter(isKept),
    readers: one.readers.filter(isKept),
  }));
}

/** The IDs of the processes that serve any user except the given ones. A client that is still signing in is no user yet. */
export function processesOfOthers(status: unknown, kept: readonly Account[]): string[] {
  const uids = new Set(kept.map(({ uid }) => uid));
  return sessionsIn(status)
    .filter(({ uid }) => account.shape.uid.safeParse(uid).success && !uids.has(uid))
    .map(({ pid }) => pid);
}
