import { TOTP } from "otpauth";
import { beforeEach, expect, it, vi } from "vitest";
import { type MicrocephError, messageOf } from "#errors/microceph-error.ts";
import {
  addAccount,
  listAccounts,
  newAccount,
  removeAccount,
  resetAccount,
  setAccountRole,
} from "#features/admin/accounts/account-admin.ts";
import { type AccountSession, issueSession, sessionMs } from "#features/admin/accounts/account-sessions.ts";
import { AttemptLimit } from "#features/admin/accounts/attempt-limit.ts";
import { attemptRates } from "#features/admin/accounts/credential-check.ts";
import { hashPassword } from "#features/admin/accounts/password-hash.ts";
import { digestOf, stateLimits } from "#features/admin/accounts/state.ts";
import { stepOfCode } from "#features/admin/accounts/totp.ts";
import { startGraceMs } from "#state/secret-store/replica.ts";
import { withLocalTimes } from "#web/model/time-zone.ts";
import { TestCluster, type TestMember } from "./test-members.ts";

vi.setConfig({ testTimeout: 60_000 });

const password = "tall green ladder";
/** The secret of the test vectors in RFC 6238. */
const secret = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";
const home = "192.0.2.1";
let cluster: TestCluster;
let n1: TestMember;
let n2: TestMember;

function signIn(member: TestMember, request: object = {}, address = home): Promise<string> {
  return member.signIn.signIn({ name: "alice", password, code: "", stay: false, ...request }, address);
}

async function sessionOn(member: TestMember, token: string): Promise<AccountSession> {
  const session = await member.signIn.verify(token);
  if (session === null) throw new Error(`${member.name} refuses the session`);
  return session;
}

function code(stepsAhead = 0): string {
  return new TOTP({ secret }).generate({ timestamp: cluster.time + stepsAhead * 30_000 });
}

beforeEach(async () => {
  cluster = new TestCluster();
  [n1, n2] = [await cluster.add("n1"), await cluster.add("n2")];
  const cheapHash = await hashPassword(password, { logN: 4, r: 8, p: 1 });
  await n1.replica.change({ accounts: [newAccount("alice", "administrator", cheapHash, cluster.time)] });
  await n2.replica.current();
});

it.each([
  [59, "287082"],
  [1_111_111_109, "081804"],
  [20_000_000_000, "353130"],
])("accepts the code of RFC 6238 at %i seconds", (seconds, digits) => {
  const step = Math.floor(seconds / 30);
  const stepAfter = (late: number) => stepOfCode(secret, digits, (seconds + late) * 1_000);
  expect([-30, 0, 30, 60].map(stepAfter)).toEqual([step, step, step, null]);
  expect(stepOfCode(secret, "２８７０８２", seconds * 1_000)).toBeNull();
});

it("reports a repeated role as unchanged, unless an unreachable member may know another role", async () => {
  const repeat = async (): Promise<unknown> =>
    (await setAccountRole({ name: "alice", role: "viewer" }, n2)).unchanged;
  expect([await repeat(), await repeat()]).toEqual([undefined, true]);
  n1.isOnline = false;
  expect(await repeat()).toBeUndefined();
});

it("accepts a session on every member, with the account's present role, until it expires", async () => {
  const [short, long] = [await signIn(n1), await signIn(n1, { stay: true })];
  n1.isOnline = false;
  await setAccountRole({ name: "alice", role: "viewer" }, n2);
  expect((await sessionOn(n2, short)).account.role.value).toBe("viewer");
  cluster.time += sessionMs;
  expect(await n2.signIn.verify(short)).toBeNull();
  await sessionOn(n2, long);
  cluster.lastRevocation = cluster.time;
  expect(await n2.signIn.verify(long)).toBeNull();
});

it("refuses a session of which any part was changed", async () => {
  const parts = (await signIn(n1)).split(".");
  for (let at = 1; at < parts.length; at += 1) {
    const changed = parts.with(at, `${parts[at]?.startsWith("9") ? 8 : 9}${parts[at]?.slice(1)}`);
    expect(await n2.signIn.verify(changed.join(".")), `part ${at}`).toBeNull();
  }
});

it("gives the same answer to a wrong password and to an unknown name, and stores no password", async () => {
  const refusal = { code: "CREDENTIALS_REFUSED", message: "the name or the password is wrong" };
  await expect(signIn(n2, { password: "another password" })).rejects.toMatchObject(refusal);
  await expect(signIn(n2, { name: "mallory" })).rejects.toMatchObject(refusal);
  expect(JSON.stringify(n2.store.get("ui/shared"))).not.toMatch(/ladder|another|mallory/);
});

it.each<[string, (token: string) => Promise<unknown>]>([
  ["removed", () => removeAccount("alice", n1)],
  ["reset", () => resetAccount({ name: "alice", password }, n1)],
  ["signed out", async (token) => n1.signIn.signOut(await sessionOn(n1, token))],
  [
    "given a new password",
    async (token) =>
      n1.signIn.changePassword(
        await sessionOn(n1, token),
        { password, new_password: "a new password" },
        home,
      ),
  ],
])("ends the session on a member that was off when the account was %s", async (_, end) => {
  const token = await signIn(n2);
  n2.isOnline = false;
  await end(token);
  n2.restart();
  // The browser reaches the member before the other members do.
  const verified = n2.signIn.verify(token);
  n2.isOnline = true;
  expect(await verified).toBeNull();
});

it("signs in on a member that starts alone, even if its disk is full", async () => {
  n1.isOnline = false;
  n2.restart();
  n2.store.isFull = true;
  const token = signIn(n2);
  cluster.uptime += startGraceMs;
  await sessionOn(n2, await token);
  await expect(removeAccount("alice", n2)).rejects.toMatchObject({ code: "DISK_FULL" });
});

it("lets a reset win over a later password change on a disconnected member", async () => {
  const session = await sessionOn(n2, await signIn(n2));
  n2.isOnline = false;
  expect((await resetAccount({ name: "alice", password: "chosen by root" }, n1)).pending_on).toEqual(["n2"]);
  cluster.time += 60_000;
  const token = await n2.signIn.changePassword(
    session,
    { password, new_password: "chosen by a thief" },
    home,
  );
  n2.isOnline = true;
  await n1.replica.reconcile();
  expect(await n2.signIn.verify(token)).toBeNull();
  await signIn(n2, { password: "chosen by root" });
});

it("makes only the first account an administrator by default, on whichever member the next is added", async () => {
  await removeAccount("alice", n1);
  expect(await addAccount({ name: "anna", password }, n1)).toMatchObject({ role: "administrator" });
  expect(await addAccount({ name: "bert", password }, n2)).toMatchObject({ role: "viewer" });
});

it("chooses no role on a member that knows no account and cannot ask every other member", async () => {
  const n3 = await cluster.add("n3");
  n3.isOnline = false;
  n3.replica.put({});
  cluster.uptime += startGraceMs;
  await expect(addAccount({ name: "bert", password }, n3)).rejects.toMatchObject({
    code: "PEER_UNREACHABLE",
    message: expect.stringContaining("n1, n2"),
    hint: expect.stringContaining("microceph account add bert --role viewer"),
  });
  expect(n3.replica.state.accounts).toEqual([]);
  expect(await addAccount({ name: "bert", password, role: "viewer" }, n3)).toMatchObject({ role: "viewer" });
  expect(await addAccount({ name: "carl", password }, n3)).toMatchObject({ role: "viewer" });
});

it("keeps one account if two disconnected members add the same name", async () => {
  n2.isOnline = false;
  await addAccount({ name: "bob", password, role: "administrator" }, n1);
  cluster.time += 1;
  await addAccount({ name: "bob", password, role: "viewer" }, n2);
  n2.isOnline = true;
  expect(await listAccounts(n1)).toMatchObject([{ name: "alice" }, { name: "bob", role: "viewer" }]);
  expect(digestOf(n1.replica.state)).toBe(digestOf(n2.replica.state));
});

it("drops the accounts of a node that joins a cluster with accounts, and keeps them otherwise", async () => {
  const n3 = await cluster.add("n3", { isMember: false });
  await addAccount({ name: "carol", password, role: "administrator" }, n3);
  n3.isMember = true;
  for (const member of [n1, n3])
    expect(await listAccounts(member), member.name).toMatchObject([{ name: "alice" }]);

  const other = new TestCluster();
  const [founder, joiner] = [await other.add("founder"), await other.add("joiner", { isMember: false })];
  await addAccount({ name: "carol", password, role: "administrator" }, joiner);
  joiner.isMember = true;
  await joiner.replica.reconcile();
  expect(founder.replica.state.accounts).toMatchObject([{ name: "carol" }]);
});

it("does not revive a session when the list of sign-outs overflows", async () => {
  const first = await signIn(n1);
  const { account, until } = await sessionOn(n1, first);
  await n1.signIn.signOut(await sessionOn(n1, first));
  for (let count = 0; count < stateLimits.signOuts; count += 1) {
    cluster.time += 1;
    await n1.signIn.signOut(await sessionOn(n1, issueSession(account, until, n1.sessions)));
  }
  expect(await n2.signIn.verify(first)).toBeNull();
});

it("requires a code after two-step sign-in is turned on, and accepts each code once in the cluster", async () => {
  const session = await sessionOn(n1, await signIn(n1));
  await expect(n1.signIn.setTwoStep(session, { password, secret, code: code(5) }, home)).rejects.toThrow(
    "code",
  );
  await sessionOn(n2, await n1.signIn.setTwoStep(session, { password, secret, code: code() }, home));
  await expect(signIn(n2)).rejects.toMatchObject({ code: "CODE_NEEDED" });
  const wrongCode = await signIn(n2, { code: code(2) }).catch(messageOf);
  expect(wrongCode).toContain("the code is wrong");
  expect(withLocalTimes(wrongCode)).not.toContain("UTC");
  await signIn(n2, { code: code(-1) });
  await expect(signIn(n1, { code: code(-1) })).rejects.toThrow("already used");
});

it("limits the guesses for an account, but not at an address from which its owner has signed in", async () => {
  const { burst, intervalMs } = attemptRates.account;
  await signIn(n1);
  const guesses = Array.from({ length: burst + 2 }, (_, at) =>
    signIn(n1, { password: "a guess" }, `198.51.100.${at}`).catch((error: MicrocephError) => error.code),
  );
  expect((await Promise.all(guesses)).filter((one) => one === "TOO_MANY_ATTEMPTS")).toHaveLength(2);
  await expect(signIn(n1, {}, "198.51.100.99")).rejects.toThrow("try again in 5 minutes");
  await signIn(n1);
  cluster.uptime += intervalMs;
  await signIn(n1, {}, "198.51.100.99");
});

it("keeps a key blocked during a flood of other keys", () => {
  const limit = new AttemptLimit({ burst: 2, intervalMs: 1000 }, () => 0);
  for (const key of ["blocked", "blocked", ...Array.from({ length: 4200 }, (_, at) => String(at))])
    limit.take(key);
  expect(limit.waitMs("blocked")).toBe(1000);
});

it("accepts codes again, once each, after a clock that was ahead has been corrected", async () => {
  await n1.signIn.setTwoStep(await sessionOn(n1, await signIn(n1)), { password, secret, code: code() }, home);
  cluster.time += 86_400_000;
  await signIn(n1, { code: code() });
  cluster.time -= 86_400_000;
  await signIn(n2, { code: code() });
  await expect(signIn(n1, { code: code() })).rejects.toThrow("already used");
  await expect(signIn(n1, { code: code(9) })).rejects.toThrow("00:00 UTC");
});
