import { randomBytes } from "node:crypto";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { type Account, stateLimits } from "./state.ts";

const prefix = "account.";
export const sessionMs = 12 * 3_600_000;

export interface SessionDeps {
  readonly self: PeerId;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
  readonly verify: (peer: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean;
  /** Whether that node may command this one now. */
  readonly trusts: (peer: PeerId) => boolean;
  /** Another one each time the page is enabled; null while it is disabled. */
  readonly generation: () => string | null;
  /** Links and sessions from this time or earlier are invalid. */
  readonly lastRevocation: () => number;
  readonly now: () => number;
}

export interface AccountSession {
  readonly account: Account;
  readonly id: string;
  readonly issuedAt: number;
  readonly until: number;
}

export function isAccountSession(session: string): boolean {
  return session.startsWith(prefix);
}

/**
 * A session is the signature of the member that checked the password, so every member can verify it alone. The signature
 * covers the account's credentials, so a new password or TOTP secret ends the session.
 */
export function issueSession(account: Account, until: number, deps: SessionDeps): string {
  const id = randomBytes(12).toString("base64url");
  const claim = [deps.self, account.id, id, Math.floor(deps.now()), Math.floor(until)].join(".");
  return `${prefix}${claim}.${Buffer.from(deps.sign(signedBytes(claim, account, deps))).toString("base64url")}`;
}

/** Null if the session is forged, has expired or was ended. */
export function verifySession(
  session: string,
  accounts: readonly Account[],
  deps: SessionDeps,
): AccountSession | null {
  const [, ...parts] = session.split(".");
  const [issuer, accountId, id = "", issuedAt, until, signature = ""] = parts;
  const account = accounts.find((one) => one.id === accountId);
  if (account === undefined || deps.generation() === null) return null;
  if (!isPeerId(issuer) || !deps.trusts(issuer)) return null;
  const found = { account, id, issuedAt: Number(issuedAt), until: Number(until) };
  if (!(found.until > deps.now() && found.issuedAt > deps.lastRevocation()) || isSignedOut(found))
    return null;
  const signed = signedBytes(parts.slice(0, 5).join("."), account, deps);
  return deps.verify(issuer, signed, Buffer.from(signature, "base64url")) ? found : null;
}

/** A full list may have dropped older sign-outs, so it also ends every session that is older than its entries. */
function isSignedOut({ account: { signOuts }, id, issuedAt }: AccountSession): boolean {
  const isFull = signOuts.length >= stateLimits.signOuts;
  return signOuts.some((one) => one.id === id) || (isFull && issuedAt <= (signOuts[0]?.issuedAt ?? 0));
}

/** The first line differs from that of a link's session. A member without roles therefore rejects these sessions. */
function signedBytes(claim: string, { passwordHash, totpSecret }: Account, deps: SessionDeps): Buffer {
  const lines = [deps.generation(), passwordHash.value, totpSecret.version, totpSecret.value, claim];
  return Buffer.from(["microceph page account session 1", ...lines].join("\n"));
}
