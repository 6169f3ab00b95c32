import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { nextVersion } from "#state/secret-store/merging.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import {
  type AccountSession,
  issueSession,
  type SessionDeps,
  sessionMs,
  verifySession,
} from "./account-sessions.ts";
import type { Activity } from "./activity.ts";
import { accountPassword } from "./contract.ts";
import { CredentialCheck } from "./credential-check.ts";
import { hashPassword } from "./password-hash.ts";
import type { Account, SharedState } from "./state.ts";
import { isReplayed, stepOfCode } from "./totp.ts";

export const longSessionMs = 30 * 86_400_000;

const typedPassword = z.string().max(1024);
const typedCode = z.string().max(16).default("");

export const signInRequest = z.object({
  name: z.string().max(64).trim().toLowerCase(),
  password: typedPassword,
  code: typedCode,
  /** Requests a session of 30 days instead of 12 hours. */
  stay: z.boolean().default(false),
});
export const passwordRequest = z.object({ password: typedPassword, new_password: accountPassword });
export const twoStepRequest = z.object({
  password: typedPassword,
  /** 160 bits in Base32; null turns two-step sign-in off. */
  secret: z
    .string()
    .regex(/^[A-Z2-7]{32}$/)
    .nullable(),
  code: typedCode,
});

export interface SignInDeps {
  readonly replica: Pick<Replica<SharedState>, "state" | "current" | "change" | "note">;
  readonly activity: Pick<Activity, "record" | "recordSignIn">;
  readonly sessions: SessionDeps;
  readonly steadyNow: () => number;
}

/** What people do with their own account. Each method that takes an address throws TOO_MANY_ATTEMPTS. */
export class SignIn {
  readonly #deps: SignInDeps;
  readonly #check: CredentialCheck;

  constructor(deps: SignInDeps) {
    this.#deps = deps;
    this.#check = new CredentialCheck(deps.steadyNow);
  }

  /** Throws CREDENTIALS_REFUSED or CODE_NEEDED. @returns a session */
  async signIn(
    { name, password, code, stay }: Shape<typeof signInRequest>,
    address: string,
  ): Promise<string> {
    const { replica, activity, sessions } = this.#deps;
    const account = (await replica.current()).accounts.find((one) => one.name === name);
    let problem = "the name or the password is wrong";
    const accepted = await this.#check.attempt({ name, account, password, address }, (checked) => {
      const latest = this.#unchanged(checked);
      const secret = latest?.totpSecret.value ?? null;
      if (latest === null || secret === null) return latest;
      if (code === "") throw new MicrocephError("CODE_NEEDED", "enter the code from your authenticator app");
      const now = sessions.now();
      const step = stepOfCode(secret, code, now);
      if (step !== null && !isReplayed(step, latest.usedTotpStep.value, now)) {
        const usedTotpStep = { value: step, version: nextVersion(latest.usedTotpStep, now) };
        void replica.note({ accounts: [{ ...latest, usedTotpStep }] });
        return latest;
      }
      problem = step === null ? wrongCodeText(now) : "this code was already used; wait for the next code";
      return null;
    });
    // A name without an account is not recorded, because people type their password into the wrong field.
    if (account !== undefined) activity.recordSignIn(name, address, accepted === null ? "failed" : "done");
    if (accepted === null) throw new MicrocephError("CREDENTIALS_REFUSED", problem);
    return issueSession(accepted, sessions.now() + (stay ? longSessionMs : sessionMs), sessions);
  }

  async verify(session: string): Promise<AccountSession | null> {
    const { replica, sessions } = this.#deps;
    return verifySession(session, (await replica.current()).accounts, sessions);
  }

  async signOut({ account, id, issuedAt }: AccountSession): Promise<void> {
    await this.#deps.replica.note({ accounts: [{ ...account, signOuts: [{ id, issuedAt }] }] });
  }

  /** Ends all sessions of the account. Throws CREDENTIALS_REFUSED. @returns a new session for the caller */
  async changePassword(
    session: AccountSession,
    { password, new_password }: Shape<typeof passwordRequest>,
    address: string,
  ): Promise<string> {
    const account = await this.#confirmOwner(session, password, address);
    const value = await hashPassword(new_password);
    const version = nextVersion(account.passwordHash, this.#deps.sessions.now());
    return this.#update(session, { ...account, passwordHash: { value, version } }, "change own password");
  }

  /** Like `changePassword`. The code proves that the authenticator app has the secret. */
  async setTwoStep(
    session: AccountSession,
    { password, secret, code }: Shape<typeof twoStepRequest>,
    address: string,
  ): Promise<string> {
    const now = this.#deps.sessions.now();
    const account = await this.#confirmOwner(session, password, address);
    if (secret !== null && stepOfCode(secret, code, now) === null) {
      throw new MicrocephError("CREDENTIALS_REFUSED", wrongCodeText(now), { field: "code" });
    }
    const totpSecret = { value: secret, version: nextVersion(account.totpSecret, now) };
    const action = `turn two-step sign-in ${secret === null ? "off" : "on"}`;
    return this.#update(session, { ...account, totpSecret }, action);
  }

  async #confirmOwner({ account }: AccountSession, password: string, address: string): Promise<Account> {
    const attempt = { name: account.name, account, password, address };
    const confirmed = await this.#check.attempt(attempt, (checked) => this.#unchanged(checked));
    if (confirmed !== null) return confirmed;
    throw new MicrocephError("CREDENTIALS_REFUSED", "the current password is wrong");
  }

  async #update({ until }: AccountSession, account: Account, action: string): Promise<string> {
    const { replica, activity, sessions } = this.#deps;
    await replica.change({ accounts: [account] });
    activity.record({ kind: "sign-in", account: account.name, action, subject: "", outcome: "done" });
    return issueSession(account, until, sessions);
  }

  /** The account as it is now; null if it was removed or got another password while the hash was computed. */
  #unchanged({ id, passwordHash }: Account): Account | null {
    const latest = this.#deps.replica.state.accounts.find((one) => one.id === id);
    return latest?.passwordHash.value === passwordHash.value ? latest : null;
  }
}

function wrongCodeText(now: number): string {
  // The page converts a time to the browser's zone only if the time has a date.
  const time = new Date(now).toISOString().slice(0, 16).replace("T", " ");
  return `the code is wrong; your phone's clock must agree with this node's clock, which shows ${time} UTC`;
}
