import { hash } from "node:crypto";
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { SharedState } from "#features/admin/accounts/state.ts";
import { readFileIfPresent, syncDirectory } from "#files/atomic-file.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { setupHash } from "#state/setup-link.ts";

/**
 * The secrets of the setup links of a machine that the stick has installed: one is on the stick, and one on the console.
 * They are valid until this node learns that an account exists, or has existed.
 */
export class SetupSecrets {
  readonly #file: string;
  readonly #accounts: Pick<Replica<SharedState>, "state" | "current">;
  readonly #consoleSecret: string;
  #haveEnded = false;

  constructor(
    file: string,
    accounts: Pick<Replica<SharedState>, "state" | "current">,
    sign: (bytes: Uint8Array) => Uint8Array,
  ) {
    // An open page must keep its link when microcephd restarts, as it does to install the cluster's version.
    this.#consoleSecret = hash("sha256", sign(Buffer.from("microceph\0setup-link")), "base64url").slice(
      0,
      22,
    );
    this.#file = file;
    this.#accounts = accounts;
  }

  /** Returns the hash of the stick's secret while the links are valid. Otherwise it ends them for good. */
  async reconcile(): Promise<string | undefined> {
    const stored = this.#haveEnded ? undefined : await readFileIfPresent(this.#file);
    const { accounts, removed } = this.#accounts.state;
    if (stored !== undefined && accounts.length + removed.length === 0) return stored.trim();
    if (stored !== undefined) {
      await rm(this.#file, { force: true });
      await syncDirectory(dirname(this.#file));
    }
    this.#haveEnded = true;
    return undefined;
  }

  /** Null if the links have ended. */
  async forConsole(): Promise<string | null> {
    return (await this.reconcile()) === undefined ? null : this.#consoleSecret;
  }

  /** Throws LOGIN_NEEDED. A wrong secret causes no request to another member. */
  async check(secret: string): Promise<void> {
    const stored = await this.reconcile();
    if (stored !== undefined && [stored, setupHash(this.#consoleSecret)].includes(setupHash(secret))) {
      await this.#accounts.current();
      if ((await this.reconcile()) !== undefined) return;
    }
    throw new MicrocephError(
      "LOGIN_NEEDED",
      "this setup link is not valid, or has ended because an account exists",
      {
        hint: "Sign in with your account. If there is none yet, use the link on this machine's screen.",
      },
    );
  }
}
