import { hash, randomBytes } from "node:crypto";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type SessionDeps, sessionMs } from "#features/admin/accounts/account-sessions.ts";
import { isPeerId } from "#ids/ids.ts";

export const linkMs = 10 * 60_000;

export interface LoginDeps extends SessionDeps {
  readonly hasEnded: (id: string) => boolean;
  readonly end: (id: string, until: number) => void;
}

/**
 * Links and sessions of the page. Only the node that made a link knows its code, so the code works once in the whole
 * cluster. A session is that node's signature: every member can check it, and it ends with the node's membership,
 * with a logout, and with the revocation of any member.
 */
export class Logins {
  readonly #deps: LoginDeps;
  /** When each code expires, by its hash. */
  readonly #codes = new Map<string, number>();

  constructor(deps: LoginDeps) {
    this.#deps = deps;
  }

  issue(): { readonly code: string; readonly until: number } {
    const now = this.#deps.now();
    for (const [key, until] of this.#codes) if (until <= now) this.#codes.delete(key);
    const code = `${this.#deps.self}.${randomBytes(16).toString("base64url")}`;
    this.#codes.set(this.#keyOf(code), now + linkMs);
    return { code, until: now + linkMs };
  }

  /** Throws LOGIN_NEEDED. @returns a session */
  redeem(code: string): string {
    const { self, sign, lastRevocation, now } = this.#deps;
    const key = this.#keyOf(code);
    const until = this.#codes.get(key) ?? 0;
    this.#codes.delete(key);
    if (until <= now() || until - linkMs <= lastRevocation()) throw linkRefused();
    const claim = `${self}.${now() + sessionMs}`;
    return `${claim}.${Buffer.from(sign(this.#signed(claim))).toString("base64url")}`;
  }

  accepts(session: string): boolean {
    const { verify, trusts, generation, lastRevocation, hasEnded, now } = this.#deps;
    const [by, until, signature = ""] = session.split(".");
    if (generation() === null || !isPeerId(by) || !trusts(by) || !(Number(until) > now())) return false;
    if (Number(until) - sessionMs <= lastRevocation() || hasEnded(idOf(session))) return false;
    return verify(by, this.#signed(`${by}.${until}`), Buffer.from(signature, "base64url"));
  }

  /** Ends a session. Does nothing if the session is not valid, so strangers cannot make a node store anything. */
  logOut(session: string): void {
    if (this.accepts(session)) this.#deps.end(idOf(session), Number(session.split(".")[1]));
  }

  #keyOf(code: string): string {
    return hash("sha256", `${this.#deps.generation()}\n${code}`);
  }

  #signed(claim: string): Buffer {
    return Buffer.from(`microceph page session 1\n${this.#deps.generation()}\n${claim}`);
  }
}

/** Only the signed part identifies a session, because its signature can be written in several ways. */
function idOf(session: string): string {
  return hash("sha256", session.split(".", 2).join(".")).slice(0, 32);
}

export function linkRefused(): MicrocephError {
  return new MicrocephError("LOGIN_NEEDED", "this link has already been used or has expired");
}
