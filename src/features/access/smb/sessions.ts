import { z } from "zod";
import { type Account, account } from "../users/accounts.ts";

/** The output of `smbstatus --processes --json`. */
const sessionsSchema = z.object({
  sessions: z.record(
    z.string(),
    z.object({ uid: z.int(), server_id: z.object({ pid: z.string().regex(/^[1-9]\d*$/) }) }),
  ),
});

/** Whether the sessions of `former` may continue as `present`. A user who is added again gets the same name and number. */
export function isSameUser(former: Account, present: Account): boolean {
  return former.name === present.name && former.uid === present.uid && former.createdAt === present.createdAt;
}

/** The IDs of the processes that serve any user except the given ones. A client that is still signing in is no user yet. */
export function processesOfOthers(status: unknown, kept: readonly Account[]): string[] {
  return Object.values(sessionsSchema.parse(status).sessions)
    .filter(({ uid }) => account.shape.uid.safeParse(uid).success && !kept.some((one) => one.uid === uid))
    .map(({ server_id: server }) => server.pid);
}
