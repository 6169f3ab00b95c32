import { Exclusive } from "#ceph/disks/exclusive.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { durationInWords } from "#ids/duration.ts";
import { AttemptLimit } from "./attempt-limit.ts";
import { verifyPassword } from "./password-hash.ts";
import type { Account } from "./state.ts";

/** The failed attempts that one member allows. */
export const attemptRates = {
  address: { burst: 20, intervalMs: 15_000 },
  account: { burst: 10, intervalMs: 300_000 },
} as const;
/** Hashing costs memory and processor time that Ceph needs, so passwords are checked one at a time. */
const maxWaiting = 16;
const maxKnownAddresses = 1024;

export interface Attempt {
  readonly name: string;
  /** Undefined if no account has the name. The attempt then looks the same from outside. */
  readonly account: Account | undefined;
  readonly password: string;
  /** The client's IP address. */
  readonly address: string;
}

/** Checks passwords, and limits how often they can be guessed. */
export class CredentialCheck {
  readonly #byAddress: AttemptLimit;
  readonly #byAccount: AttemptLimit;
  readonly #turns = new Exclusive();
  /** An address from which an account has signed in has its own limit, so that strangers cannot lock the owner out. */
  readonly #known = new Set<string>();
  #waiting = 0;

  constructor(steadyNow: () => number) {
    this.#byAddress = new AttemptLimit(attemptRates.address, steadyNow);
    this.#byAccount = new AttemptLimit(attemptRates.account, steadyNow);
  }

  /**
   * Runs `proceed` if the password is right, and returns null if it is wrong. The attempt also counts as a failure if
   * `proceed` returns null. Throws TOO_MANY_ATTEMPTS, or what `proceed` throws.
   */
  async attempt<Result>(
    { name, account, password, address }: Attempt,
    proceed: (account: Account) => Result | null,
  ): Promise<Result | null> {
    const accountKey = account?.id ?? `unknown ${name}`;
    const pair = `${accountKey} ${address}`;
    const key = this.#known.has(pair) ? pair : accountKey;
    const waitMs = Math.max(this.#byAddress.waitMs(address), this.#byAccount.waitMs(key));
    if (waitMs > 0) {
      const wait = durationInWords(waitMs, waitMs > 60_000 ? "minute" : "second");
      throw tooMany(`too many attempts have failed; try again in ${wait}`);
    }
    if (this.#waiting >= maxWaiting) throw tooMany("too many sign-ins are in progress; try again");
    // The attempt is counted first, so that parallel attempts cannot exceed the limit.
    this.#byAddress.take(address);
    this.#byAccount.take(key);
    const isRight = await this.#verify(password, account);
    if (!isRight || account === undefined) return null;
    let result: Result | null | undefined;
    try {
      result = proceed(account);
      if (result !== null) this.#remember(pair);
      return result;
    } finally {
      if (result !== null) {
        this.#byAddress.refund(address);
        this.#byAccount.refund(key);
      }
    }
  }

  async #verify(password: string, account: Account | undefined): Promise<boolean> {
    this.#waiting += 1;
    try {
      return await this.#turns.run(["hash"], () => verifyPassword(password, account?.passwordHash.value));
    } finally {
      this.#waiting -= 1;
    }
  }

  #remember(pair: string): void {
    this.#known.delete(pair);
    this.#known.add(pair);
    const [oldest = ""] = this.#known;
    if (this.#known.size > maxKnownAddresses) this.#known.delete(oldest);
  }
}

function tooMany(message: string): MicrocephError {
  return new MicrocephError("TOO_MANY_ATTEMPTS", message);
}
