// Samba checks access and loads modules only when a client connects to a share, so a change must close connections.
import { z } from "zod";
import type { Account } from "#features/access/users/accounts.ts";
import type { ServedShare } from "./served.ts";
import { sessionsIn } from "./sessions.ts";

export interface Closing {
  /** The names of the shares that lose all connections. */
  readonly shares: readonly string[];
  /** For each other share, by its name, the users who lose their connections to it. */
  readonly users: ReadonlyMap<string, ReadonlySet<string>>;
}

/** @param before every definition under which a client may be connected, so a share can appear more than once */
export function connectionsToClose(before: readonly ServedShare[], after: readonly ServedShare[]): Closing {
  const present = new Map(after.map((one) => [one.name, one]));
  const shares = new Set<string>();
  const users = new Map<string, Set<string>>();
  for (const old of before) {
    const now = present.get(old.name);
    if (old.writers.length + old.readers.length === 0) continue;
    if (now === undefined || !keepsClients(old, now)) shares.add(old.name);
    else {
      for (const list of ["writers", "readers"] as const) {
        const kept = new Set(now[list]);
        for (const user of old[list]) if (!kept.has(user)) users.getOrInsert(old.name, new Set()).add(user);
      }
    }
  }
  for (const name of shares) users.delete(name);
  return { shares: [...shares], users };
}

/** The names of the former shares that are no longer served. Samba ignores the case of a name. */
export function withdrawnShares(before: readonly ServedShare[], after: readonly ServedShare[]): string[] {
  const folded = ({ name }: ServedShare): string => name.toUpperCase().toLowerCase();
  const present = new Set(after.map(folded));
  return [...new Set(before.filter((one) => !present.has(folded(one))).map(({ name }) => name))];
}

function keepsClients(old: ServedShare, now: ServedShare): boolean {
  const admitsAll = old.clients.length > 0 && old.clients.every((one) => now.clients.includes(one));
  return (
    old.path === now.path &&
    old.isWrittenByNfs === now.isWrittenByNfs &&
    old.hasRecycleBin === now.hasRecycleBin &&
    (now.clients.length === 0 || admitsAll)
  );
}

export interface AffectedSession {
  readonly id: string;
  readonly pid: string;
  /** The names of the shares to which the session's user has other rights now. */
  readonly shares: ReadonlySet<string>;
}

/** @param status the output of `smbstatus --processes --json` */
export function affectedSessions(
  status: unknown,
  users: Closing["users"],
  accounts: readonly Pick<Account, "name" | "uid">[],
): AffectedSession[] {
  const names = new Map(accounts.map(({ uid, name }) => [uid, name]));
  return sessionsIn(status).flatMap(({ id, pid, uid }) => {
    const user = names.get(uid) ?? "";
    const shares = new Set(users.keys().filter((share) => users.get(share)?.has(user)));
    return shares.size === 0 ? [] : { id, pid, shares };
  });
}

/** The output of `smbstatus --shares --json`. */
const connectionsSchema = z.object({
  tcons: z.record(z.string(), z.object({ service: z.string(), session_id: z.string() })),
});

export function hasConnections(status: unknown, shares: readonly string[]): boolean {
  return Object.values(connectionsSchema.parse(status).tcons).some(({ service }) => shares.includes(service));
}

/** The sessions' connections to the shares to which their users have other rights now. */
export function affectedConnections(
  status: unknown,
  sessions: readonly AffectedSession[],
): { readonly id: string; readonly pid: string; readonly share: string }[] {
  const byId = new Map(sessions.map((one) => [one.id, one]));
  return Object.entries(connectionsSchema.parse(status).tcons).flatMap(([id, connection]) => {
    const session = byId.get(connection.session_id);
    return session?.shares.has(connection.service) ? { id, pid: session.pid, share: connection.service } : [];
  });
}
