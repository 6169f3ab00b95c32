import { randomBytes } from "node:crypto";
import { type MaybeUnchanged, notStarted, unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { inTerminal, mayRun, mention, say, toSee, withCommand } from "#health/text.ts";
import { nextVersion } from "#state/secret-store/merging.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import type { AccountRow, ChangedAccount } from "./contract.ts";
import { hashPassword } from "./password-hash.ts";
import type { Account, Role, SharedState } from "./state.ts";

export const maxAccounts = 50;

export interface AdminDeps {
  readonly replica: Pick<Replica<SharedState>, "current" | "change" | "state" | "spread">;
  readonly now: () => number;
}

interface Credentials {
  readonly name: string;
  readonly password: string;
}

export async function listAccounts({ replica }: Pick<AdminDeps, "replica">): Promise<AccountRow[]> {
  const { accounts } = await replica.current();
  return accounts.map(rowOf).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Throws PEER_UNREACHABLE if this member knows no account, and another member, which may know one, does not answer. */
export async function refuseUnknownAccounts(
  name: string,
  { replica }: Pick<AdminDeps, "replica">,
): Promise<void> {
  // An empty change exchanges the accounts with every member.
  const silent = (await replica.current()).accounts.length === 0 ? await replica.spread({}) : [];
  if (silent.length === 0 || replica.state.accounts.length > 0) return;
  throw new MicrocephError(
    "PEER_UNREACHABLE",
    `cannot tell whether ${name} is the first account, which would be an administrator, because ${silent.join(", ")} did not answer`,
    {
      data: notStarted,
      // No button: the page always names the role.
      hint: `Choose the role: run \`microceph account add ${name} --role viewer\`, or use --role administrator. Nothing was changed.`,
    },
  );
}

/**
 * By default, only the first account is an administrator. Throws PEER_UNREACHABLE, NAME_TAKEN, or USAGE if there are too
 * many accounts.
 */
export async function addAccount(
  { name, password, role }: Credentials & { readonly role?: Role | undefined },
  { replica, now }: AdminDeps,
): Promise<ChangedAccount> {
  const hash = await hashPassword(password);
  if (role === undefined) await refuseUnknownAccounts(name, { replica });
  await replica.current();
  const { accounts } = replica.state;
  if (accounts.some((one) => one.name === name)) {
    throw new MicrocephError("NAME_TAKEN", `the account ${name} already exists`, {
      hint: say`choose another name. To give that account a new password, ${mayRun("resetAccount", { name })}`,
      field: "name",
    });
  }
  if (accounts.length >= maxAccounts) {
    throw new MicrocephError("USAGE", `a cluster can have at most ${maxAccounts} accounts`, {
      hint: say`remove an account${withCommand("open", { words: ["account", "remove", "NAME"] })}`,
    });
  }
  const account = newAccount(name, role ?? (accounts.length === 0 ? "administrator" : "viewer"), hash, now());
  return { ...rowOf(account), pending_on: await replica.change({ accounts: [account] }) };
}

/**
 * Sets a new password and turns two-step sign-in off. The account gets a new ID, so nothing that its previous holder does
 * on a disconnected member can undo the reset. Throws NOT_FOUND.
 */
export async function resetAccount(
  { name, password }: Credentials,
  { replica, now }: AdminDeps,
): Promise<ChangedAccount> {
  const hash = await hashPassword(password);
  const previous = await accountNamed(name, replica);
  const account = newAccount(name, previous.role.value, hash, Math.max(now(), previous.createdAt + 1));
  const pending = await replica.change({ accounts: [account], removed: [previous.id] });
  return { ...rowOf(account), pending_on: pending };
}

/** Throws NOT_FOUND. */
export async function setAccountRole(
  { name, role }: { readonly name: string; readonly role: Role },
  { replica, now }: AdminDeps,
): Promise<ChangedAccount & MaybeUnchanged> {
  const previous = await accountNamed(name, replica);
  const account = { ...previous, role: { value: role, version: nextVersion(previous.role, now()) } };
  const pending = await replica.change({ accounts: [account] });
  // An unreachable member may know another role, which this request overrides.
  const isSame = previous.role.value === role && pending.length === 0;
  return { ...rowOf(account), pending_on: pending, ...unchangedIf(isSame) };
}

/** Throws NOT_FOUND. */
export async function removeAccount(name: string, { replica }: AdminDeps): Promise<ChangedAccount> {
  const account = await accountNamed(name, replica);
  return { ...rowOf(account), pending_on: await replica.change({ removed: [account.id] }) };
}

async function accountNamed(name: string, replica: AdminDeps["replica"]): Promise<Account> {
  const found = (await replica.current()).accounts.find((one) => one.name === name);
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `there is no account ${name}`, {
    hint: say`${toSee("the accounts", "open", { words: ["account", "list"] })}${inTerminal(say`, or ${mention("open", { words: ["account", "add", name] })} to add this one`)}`,
  });
}

export function newAccount(name: string, role: Role, passwordHash: string, now: number): Account {
  const version = Math.floor(now);
  return {
    id: randomBytes(12).toString("base64url"),
    name,
    createdAt: version,
    role: { value: role, version },
    passwordHash: { value: passwordHash, version },
    totpSecret: { value: null, version },
    usedTotpStep: { value: 0, version },
    signOuts: [],
  };
}

function rowOf({ name, role, passwordHash, totpSecret }: Account): AccountRow {
  return {
    name,
    role: role.value,
    two_step: totpSecret.value !== null,
    password_set_at: new Date(passwordHash.version).toISOString(),
  };
}
