import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { homeConditions, withoutHome } from "#features/access/shares/home-folders.ts";
import { readLogins } from "#features/access/smb/logins.ts";
import { accountsOf, uidFor, usableAccounts } from "#features/access/users/accounts.ts";
import { md4, ntHash } from "#features/access/users/nt-hash.ts";
import { addPendingUser, type PendingUserDeps, prepareUser } from "#features/access/users/pending-user.ts";
import {
  addUser,
  changeOwnPassword,
  listUsers,
  otherShares,
  removeUser,
  setPassword,
} from "#features/access/users/users.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { userName } from "#features/storage/share-volumes/user-names.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { alice, bob, sampleShare, servicesWith } from "../shares/samples.ts";

// RFC 1320, appendix A.5. The last two inputs need a second block.
it.each([
  ["", "31d6cfe0d16ae931b73c59d7e0c089c0"],
  ["abc", "a448017aaf21d8525fc10ae87aa6729d"],
  ["ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789", "043f8582f241db351ce627e153e7f0e4"],
  ["1234567890".repeat(8), "e33b4ddc9c38f2199c3e7b164fcc0536"],
])("computes MD4 of %j", (text, digest) => expect(md4(Buffer.from(text)).toString("hex")).toBe(digest));

it.each(["root", "Guest", "a b", "a:0", "@staff", "%u", "jörg", "a.", "a".repeat(21)])(
  "rejects the user name %j",
  (name) => expect(userName.safeParse(name).success).toBe(false),
);

it("locks out two accounts with the same number, until one of them gets a new one", () => {
  const twins = [alice, { ...bob, uid: alice.uid }];
  expect(usableAccounts(twins)).toEqual([]);
  expect(uidFor("bob", twins)).not.toBe(alice.uid);
  expect(uidFor("bob", [alice, bob])).toBe(bob.uid);
});

function cluster(services: Record<string, Json> = {}) {
  const secrets = new Map<string, string>();
  const deps: PendingUserDeps & { ceph: Pick<CephCommands, "secrets"> } = {
    cluster: partialMember({
      document: {
        view: () => ({ services }),
        setService: (key, value) => Object.assign(services, { [key]: value }),
      },
    }),
    ceph: {
      secret: async (key) => secrets.get(key),
      secrets: async (prefix) => new Map(secrets.entries().filter(([key]) => key.startsWith(prefix))),
      setSecret: async (key, value) => void secrets.set(key, value),
      removeSecret: async (key) => void secrets.delete(key),
    },
    signal: new AbortController().signal,
  };
  return { services, secrets, deps };
}

it("stores the hash of a password only in the key store, and never replaces it by adding the user again", async () => {
  const { services, secrets, deps } = cluster();
  await addUser({ name: "alice", password: "first password" }, deps);
  await expect(addUser({ name: "alice", password: "second password" }, deps)).rejects.toThrow("exists");
  expect([...secrets.values()]).toEqual([ntHash("first password")]);
  expect(JSON.stringify(services)).not.toMatch(new RegExp(`first|${ntHash("first password")}`, "i"));
});

it("removes a user from every share, so that a later user with that name inherits nothing", async () => {
  const open = sampleShare({ name: "open", allUsers: true, users: [], readOnlyUsers: ["alice", "bob"] });
  const { services, secrets, deps } = cluster();
  await addUser({ name: "alice", password: "first password" }, deps);
  Object.assign(services, servicesWith(sampleShare(), open));
  await removeUser("alice", deps);
  expect(sharesOf(services)).toMatchObject([{ readOnlyUsers: ["bob"] }, { users: [], allUsers: false }]);
  expect(listUsers(deps.cluster)).toEqual([]);
  expect(secrets.size).toBe(0);
});

it("gives a new user no access that a merge has left to a removed user with that name", async () => {
  const { services, deps } = cluster({ ...servicesWith(sampleShare({ users: ["alice", "bob"] })) });
  await addUser({ name: "alice", password: "first password" }, deps);
  expect(sharesOf(services)).toMatchObject([{ users: ["bob"] }]);
});

it("keeps the restrictions of a share that was restored before its user is added again", async () => {
  const denying = sampleShare({ name: "denying", users: ["@kids"], deniedUsers: ["kim"] });
  const readable = sampleShare({ name: "readable", users: ["@kids"], readOnlyUsers: ["kim"] });
  const { deps } = cluster({ ...servicesWith(denying, readable) });
  const kim = await addUser({ name: "kim", password: "first password", groups: ["kids"] }, deps);
  expect(kim.shares).toEqual([{ name: "readable", access: "read" }]);
});

it("shows what a new user can open, and offers the other SMB shares except home folders", async () => {
  const shares = [
    sampleShare({ name: "alice" }),
    sampleShare({ name: "builds", smb: false, nfs: true, allUsers: true }),
    sampleShare({ name: "media", nfs: true, writer: "nfs", allUsers: true }),
    sampleShare({ name: "photos" }),
  ];
  const { deps } = cluster({ ...servicesWith(...shares), "user.alice": { ...alice, home: "alice" } });
  const scanner = await addUser({ name: "scanner", password: "first password" }, deps);
  expect(scanner.shares).toEqual([{ name: "media", access: "read" }]);
  expect(otherShares(deps.cluster, scanner)).toEqual(["photos"]);
});

it.each(["dave", "eve"])("does not offer the home folder of a removed user to a new %s", async (name) => {
  const shares = [sampleShare({ name: "dave", users: ["alice", "dave"] }), sampleShare({ users: [] })];
  const dave = { ...bob, name: "dave", home: "dave" };
  const { deps } = cluster({ ...servicesWith(...shares), "user.alice": alice, "user.dave": dave });
  const removed = await removeUser("dave", deps);
  const added = await addUser({ name, password: "first password" }, deps);
  expect(otherShares(deps.cluster, added)).toEqual(["photos"]);
  expect(removed.home).toBe("dave");
});

it("does not offer the home folder of a user whom version 0.4.0 has removed", async () => {
  const shares = servicesWith(sampleShare({ name: "dave", users: [] }), sampleShare());
  const { deps } = cluster({ ...shares, "home-folders": { isEnabled: false } });
  const eve = await addUser({ name: "eve", password: "first password" }, deps);
  expect(otherShares(deps.cluster, eve)).toEqual(["photos"]);
});

it.each([
  ["was removed", []],
  ["was replaced by another user's share", [sampleShare({ name: "bob" })]],
])("counts a home folder that %s as missing", async (_, shares) => {
  const account = { ...bob, home: "bob" };
  const services = { ...servicesWith(...shares), "user.bob": account, "home-folders": { isEnabled: true } };
  const { deps } = cluster(services);
  expect(withoutHome(deps.cluster)).toEqual([account]);
  expect(listUsers(deps.cluster)[0]).not.toHaveProperty("home");
  expect(homeConditions(deps.cluster, Date.now)).toEqual([]);
  expect(await removeUser("bob", deps)).not.toHaveProperty("home");
});

it("completes a change of one's own password that was interrupted after the hash had been stored", async () => {
  const { services, secrets, deps } = cluster();
  await addUser({ name: "alice", password: "first password" }, deps);
  const change = { name: "alice", current_password: "first password", password: "second password" };
  await expect(changeOwnPassword({ ...change, current_password: "a guess" }, deps)).rejects.toThrow("wrong");
  secrets.set("microceph/users/alice/nt-hash", ntHash("second password"));
  const before = JSON.stringify(services);
  onTestFinished(() => void vi.useRealTimers());
  vi.setSystemTime(Date.now() + 60_000);
  await changeOwnPassword(change, deps);
  expect(JSON.stringify(services)).not.toBe(before);
});

describe("a user's own change of password", () => {
  const name = "alice";
  const change = { name, current_password: "first password", password: "own password" };

  /** A member with alice, whose gateway keeps the passwords that it has read. */
  async function withAlice() {
    const made = cluster();
    onTestFinished(() => void vi.useRealTimers());
    vi.setSystemTime(1_800_000_000_000);
    await addUser({ name, password: "first password" }, made.deps);
    vi.setSystemTime(Date.now() + 1_000);
    let known: Awaited<ReturnType<typeof readLogins>>["logins"] = [];
    const served = async (): Promise<string | undefined> => {
      known = (await readLogins(made.deps.ceph, accountsOf(made.services), known)).logins;
      return known[0]?.hash;
    };
    await served();
    return { ...made, served };
  }

  it("replaces the owner's password until the owner sets one again", async () => {
    const { deps, served, secrets } = await withAlice();
    await changeOwnPassword(change, deps);
    expect(await served()).toBe(ntHash("own password"));
    await expect(changeOwnPassword({ ...change, password: "third password" }, deps)).rejects.toThrow("wrong");
    vi.setSystemTime(Date.now() + 1_000);
    await setPassword({ name, password: "first password" }, deps);
    expect(await served()).toBe(ntHash("first password"));
    await removeUser(name, deps);
    expect(secrets.size).toBe(0);
  });

  it.each([
    ["a new password", "reset password", "has seen"],
    ["a new password", "reset password", "has not seen"],
    ["the same password", "first password", "has seen"],
    ["the same password", "first password", "has not seen"],
  ])("loses against a simultaneous reset to %s (%s), which its member %s", async (_, password, seen) => {
    const { deps, services, served } = await withAlice();
    const member = seen === "has seen" ? deps : cluster({ ...services }).deps;
    const setSecret = async (key: string, value: string): Promise<void> => {
      await setPassword({ name, password }, deps);
      await deps.ceph.setSecret(key, value);
    };
    const outcome = await changeOwnPassword(change, { ...member, ceph: { ...deps.ceph, setSecret } }).then(
      () => "changed",
      (error: { code: string }) => error.code,
    );
    expect(await served()).toBe(ntHash(password));
    if (seen === "has seen") expect(outcome).toBe("PASSWORD_WRONG");
    await expect(changeOwnPassword({ ...change, current_password: "own password" }, deps)).rejects.toThrow(
      "wrong",
    );
  });

  it.each([
    ["the owner's", setPassword],
    ["the user's", changeOwnPassword],
  ])("reports %s change as unknown if Ceph stores it without an answer", async (_, request) => {
    const { deps, services } = await withAlice();
    const setSecret = async (key: string, value: string): Promise<void> => {
      await deps.ceph.setSecret(key, value);
      throw new MicrocephError("DEADLINE_EXCEEDED", "ceph did not finish in 15000 ms");
    };
    await expect(request(change, { ...deps, ceph: { ...deps.ceph, setSecret } })).rejects.toMatchObject({
      code: "PASSWORD_UNCONFIRMED",
    });
    const { logins } = await readLogins(deps.ceph, accountsOf(services), []);
    expect(logins[0]?.hash).toBe(ntHash(change.password));
    await request(change, deps);
  });

  it("does not bring the former password back if the monitors lose the new one", async () => {
    const { deps, secrets, served } = await withAlice();
    await changeOwnPassword(change, deps);
    for (const [key, value] of secrets) if (value.includes(ntHash("own password"))) secrets.delete(key);
    expect(await served()).toBeUndefined();
  });
});

describe("a user whom a job adds", () => {
  const carol = { name: "carol", password: "first password" };

  it.each(["setSecret", "removeSecret"] as const)("is added by the run after a crash in %s", async (step) => {
    const { secrets, deps } = cluster();
    await prepareUser(carol, deps);
    const crash = async (key: string, value = ""): Promise<void> => {
      await (step === "setSecret" ? deps.ceph.setSecret(key, value) : deps.ceph.removeSecret(key));
      throw new Error("crashed");
    };
    const crashing = { ...deps, ceph: { ...deps.ceph, [step]: crash } };
    await expect(addPendingUser("carol", crashing)).rejects.toThrow("crashed");
    expect(listUsers(deps.cluster)).toEqual([]);
    await addPendingUser("carol", deps);
    expect(listUsers(deps.cluster)).toMatchObject([{ name: "carol" }]);
    expect([...secrets]).toEqual([["microceph/users/carol/nt-hash", ntHash(carol.password)]]);
  });

  it("is not revived by a job that resumes after the user's removal", async () => {
    const { deps } = cluster();
    await prepareUser(carol, deps);
    await addPendingUser("carol", deps);
    await removeUser("carol", deps);
    await expect(addPendingUser("carol", deps)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect(listUsers(deps.cluster)).toEqual([]);
  });

  it("is not revived by a job that resumes after somebody else has added and removed the user", async () => {
    const { deps } = cluster();
    await prepareUser(carol, deps);
    await addUser({ name: "carol", password: "second password" }, deps);
    await removeUser("carol", deps);
    await expect(addPendingUser("carol", deps)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect(listUsers(deps.cluster)).toEqual([]);
  });

  it("keeps the password of the first of two overlapping requests", async () => {
    const { secrets, deps } = cluster();
    await prepareUser(carol, deps);
    const second = prepareUser({ name: "carol", password: "second password" }, deps);
    await expect(second).rejects.toMatchObject({ code: "NAME_TAKEN" });
    await addPendingUser("carol", deps);
    expect([...secrets.values()]).toEqual([ntHash(carol.password)]);
  });

  it("never replaces the password of a user whom somebody else has added", async () => {
    const { secrets, deps } = cluster();
    await prepareUser(carol, deps);
    await addUser({ name: "carol", password: "second password" }, deps);
    await expect(addPendingUser("carol", deps)).rejects.toMatchObject({ code: "NAME_TAKEN" });
    await expect(prepareUser(carol, deps)).rejects.toMatchObject({ code: "NAME_TAKEN" });
    expect(secrets.get("microceph/users/carol/nt-hash")).toBe(ntHash("second password"));
  });

  it("can be requested again with the same password", async () => {
    const { deps } = cluster();
    for (const _ of ["first", "again"]) {
      await prepareUser(carol, deps);
      await addPendingUser("carol", deps);
    }
    expect(listUsers(deps.cluster)).toMatchObject([{ name: "carol" }]);
  });
});
