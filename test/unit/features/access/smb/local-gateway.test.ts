import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { LocalNode } from "#control/services/daemon-kind.ts";
import { LocalSmbGateway } from "#features/access/smb/local-gateway.ts";
import { configureSamba, readStored, workDirectory, writeStored } from "#features/access/smb/samba.ts";
import { servedShares } from "#features/access/smb/served.ts";
import { type Account, ownPasswordKey, passwordKey } from "#features/access/users/accounts.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { partial } from "#test/support/partial-member.ts";
import { fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";
import { localNode } from "../../../control/services/local-node.ts";
import { alice, bob, sampleShare } from "../shares/samples.ts";

const signingIn = 2 ** 32 - 1;
const laterBob: Account = { ...bob, createdAt: "2026-02-01T00:00:00.000Z" };
const withNewPassword: Account = { ...bob, passwordSetAt: "2026-02-01T00:00:00.000Z" };
const music = sampleShare({ name: "music", allUsers: true });
const shares = [music, sampleShare({ users: ["alice", "bob"] })];

/** A Samba to which alice, bob and a client that is still signing in are connected. */
async function connectedSamba() {
  const sessions = new Map([alice.uid, bob.uid, signingIn].map((uid, index) => [`10${index}`, uid]));
  const passwordFilesAtShutdown: string[] = [];
  const messages: (string | undefined)[] = [];
  /** Each user is connected to two shares. A connection is named `PID SHARE`. */
  const connections = new Set(["100 photos", "100 music", "101 photos", "101 music"]);
  const status = vi.fn((): string => {
    const entries = [...sessions].map(([pid, uid]) => [`session ${pid}`, { uid, server_id: { pid } }]);
    const tcons = [...connections].map((id) => [
      id,
      { session_id: `session ${id.slice(0, 3)}`, service: id.slice(4) },
    ]);
    return JSON.stringify({ sessions: Object.fromEntries(entries), tcons: Object.fromEntries(tcons) });
  });
  const ping = vi.fn((): void => undefined);
  const stores = new Map([[passwordKey("alice"), "A".repeat(32)]]);
  for (const key of [passwordKey("bob"), ownPasswordKey("bob")]) stores.set(key, "B".repeat(32));
  const secrets = vi.fn(async () => stores);
  const fake = await fakeNode(async (program, args) => {
    const [pid = "", message, share] = args.filter((one) => !one.startsWith("--"));
    messages.push(message);
    if (message === "ping") ping();
    if (message === "close-share")
      for (const one of pid === "smbd" ? sessions.keys() : [pid]) connections.delete(`${one} ${share}`);
    if (message === "shutdown") {
      passwordFilesAtShutdown.push(await passwordFile());
      sessions.delete(pid);
    }
    return { ...nothing, stdout: program === "smbstatus" ? status() : "" };
  });
  onTestFinished(fake.remove);
  const running = { ...(await fake.deps.runner.restart("smb.n1")), pid: 99 };
  const node = localNode(fake.deps, {
    runner: { ...fake.deps.runner, status: async () => running },
    commands: () => partial<CephCommands>({ secrets }),
  });
  const home: string = node.paths.dataDir("smb", node.handle);
  const passwordFile = (): Promise<string> => readFile(join(home, "smbpasswd"), "utf8");
  const logins = [alice, bob].map((one) => ({ ...one, hash: "A".repeat(32) }));
  const stored = {
    settings: { serverName: "A", port: 445 },
    shares: servedShares(shares, logins),
    logins,
    maxConnections: 20,
  };
  await mkdir(home, { recursive: true });
  await writeStored(node, stored);
  await configureSamba(node, stored);
  // Each update has a new gateway object, as after a restart of the daemon.
  const update = (...accounts: Account[]): Promise<void> =>
    new LocalSmbGateway(node).update({ shares, accounts }, 20);
  return {
    node,
    messages,
    update,
    status,
    ping,
    secrets,
    connections,
    passwordFile,
    passwordFilesAtShutdown,
    uids: () => [...sessions.values()],
  };
}

it.each<[string, Account[]]>([
  ["was removed", []],
  ["was removed and added again", [laterBob]],
  ["has a new password", [withNewPassword]],
  ["has changed their own password", [{ ...bob, passwordChangedAt: "2026-02-01T00:00:00.000Z" }]],
  ["has another number", [{ ...bob, uid: 60_700 }]],
])("ends the session of a user who %s, while nobody can sign in with that name", async (_, others) => {
  const samba = await connectedSamba();
  await samba.update(alice, ...others);
  expect(samba.uids()).toEqual([alice.uid, signingIn]);
  expect(samba.passwordFilesAtShutdown).toEqual([expect.not.stringContaining("bob")]);
  expect((await samba.passwordFile()).includes("bob")).toBe(others.length > 0);
  expect(samba.messages).not.toContain("close-share");
});

it("keeps the session of a user whose account has only changed", async () => {
  const samba = await connectedSamba();
  await samba.update({ ...bob, groups: ["family"] });
  expect(samba.uids()).toEqual([bob.uid, signingIn]);
});

it("admits no new user while the sessions are unknown, and ends them at the next attempt", async () => {
  const samba = await connectedSamba();
  samba.status.mockReturnValueOnce("{}");
  await expect(samba.update(alice, laterBob)).rejects.toThrow("sessions");
  expect(await samba.passwordFile()).not.toContain("bob");
  await samba.update(alice, laterBob);
  expect(samba.uids()).toEqual([alice.uid, signingIn]);
});

it.each<[string, Account[]]>([
  ["a new password", [withNewPassword]],
  ["a removal", []],
])("forgets the password at once after %s, and ends the session after an interruption", async (_, others) => {
  const samba = await connectedSamba();
  samba.status.mockReturnValueOnce("{}");
  await expect(samba.update(alice, ...others)).rejects.toThrow("sessions");
  expect((await readStored(samba.node))?.logins.map(({ name }) => name)).toEqual(["alice"]);
  await samba.update(alice, ...others);
  expect(samba.uids()).toEqual([alice.uid, signingIn]);
  expect(samba.messages).not.toContain("close-share");
});

describe("a change of rights", () => {
  const withoutBobsPhotos = ["100 photos", "100 music", "101 music"];
  const change = (node: LocalNode, photos: Partial<Share>, others: Account[] = [bob]): Promise<void> =>
    new LocalSmbGateway(node).update(
      { shares: [music, sampleShare(photos)], accounts: [alice, ...others] },
      20,
    );

  it("closes only the connection of the user who has left a group, to the group's share", async () => {
    const { node, connections } = await connectedSamba();
    await change(node, { users: ["alice", "@staff"] }, [{ ...bob, groups: ["staff"] }]);
    expect(connections.size).toBe(4);
    await change(node, { users: ["alice", "@staff"] });
    expect([...connections]).toEqual(withoutBobsPhotos);
  });

  it("closes the connection of a reader who may write now, and that of nobody else", async () => {
    const { node, connections } = await connectedSamba();
    await change(node, { readOnlyUsers: ["bob"] });
    connections.add("101 photos");
    await change(node, { users: ["alice", "bob"] });
    expect([...connections]).toEqual(withoutBobsPhotos);
  });

  it("is stored before the reload, and is confirmed only when a later attempt has closed the connection", async () => {
    const { node, connections, status } = await connectedSamba();
    const confirmed = await new LocalSmbGateway(node).applied();
    status.mockReturnValue("{}");
    for (const _ of ["first", "again"]) await expect(change(node, {})).rejects.toThrow("sessions");
    status.mockReset();
    expect((await readStored(node))?.shares[1]?.writers).toEqual(["alice"]);
    expect(await new LocalSmbGateway(node).applied()).toEqual(confirmed);
    await change(node, {});
    expect([...connections]).toEqual(withoutBobsPhotos);
    expect(await readStored(node)).not.toHaveProperty("formerShares");
  });

  it("takes back a right that only an interrupted update has granted", async () => {
    const { node, connections, status } = await connectedSamba();
    await change(node, { readOnlyUsers: ["bob"] });
    status.mockReturnValueOnce("{}");
    await expect(change(node, { users: ["alice", "bob"] })).rejects.toThrow("sessions");
    connections.add("101 photos");
    await change(node, { readOnlyUsers: ["bob"] });
    expect([...connections]).toEqual(withoutBobsPhotos);
  });

  it("keeps the share of a last user unavailable until its connections are gone", async () => {
    const { node, connections, status } = await connectedSamba();
    const config = (): Promise<string> => readFile(join(workDirectory(node), "smb.conf"), "utf8");
    status.mockReturnValueOnce("{}");
    await expect(change(node, { users: [] })).rejects.toThrow("tcons");
    expect(await config()).toContain("[photos]\n\tavailable = no\n");
    await change(node, { users: [] });
    expect(await config()).not.toContain("[photos]");
    expect([...connections]).toEqual(["100 music", "101 music"]);
  });

  it("closes a share only once while the session of a removed user does not end", async () => {
    const { node, connections, status, uids } = await connectedSamba();
    status.mockReturnValueOnce("{}");
    await expect(change(node, { path: "/volumes/other" }, [])).rejects.toThrow("sessions");
    connections.add("100 photos");
    await change(node, { path: "/volumes/other" }, []);
    expect(connections).toContain("100 photos");
    expect(uids()).not.toContain(bob.uid);
  });

  it("does not take a failed listing for an empty one", async () => {
    const { node } = await connectedSamba();
    const failing: LocalNode = {
      ...node,
      run: async () => ({
        exitCode: 0,
        stdout: '{"sessions":{}}',
        stderr: "Failed to initialize session_global: EIO",
      }),
    };
    await expect(change(failing, {})).rejects.toThrow("could not list");
  });

  it("is not confirmed while a process of the user does not answer", async () => {
    const { node, connections, ping } = await connectedSamba();
    ping.mockImplementationOnce(() => expect.unreachable());
    await expect(change(node, {})).rejects.toThrow("has not confirmed");
    expect([...connections]).toEqual(withoutBobsPhotos);
  });
});

it("follows a password that only the monitors have stored, with one request in five minutes", async () => {
  const { node, secrets, uids, passwordFile } = await connectedSamba();
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const gateway = new LocalSmbGateway(node);
  vi.spyOn(gateway, "isHere", "get").mockReturnValue(true);
  const reconcile = async (): Promise<void> => {
    await gateway.checkPasswords(new AbortController().signal);
    await gateway.update({ shares, accounts: [alice, bob] }, 20);
  };
  // A password that the monitors have lost stays in use.
  secrets.mockResolvedValueOnce(new Map());
  await reconcile();
  clock.mockReturnValue(299_000);
  await reconcile();
  expect(secrets).toHaveBeenCalledOnce();
  expect(uids()).toContain(bob.uid);
  clock.mockReturnValue(300_000);
  await reconcile();
  expect(uids()).toEqual([alice.uid, signingIn]);
  expect(await passwordFile()).toContain("B".repeat(32));
});

it("does not write a user's name into smb.conf if Samba would read it as the SID of everybody", async () => {
  const { node } = await connectedSamba();
  const logins = [alice, { ...bob, name: "s-1-1-0" }].map((one) => ({ ...one, hash: "A".repeat(32) }));
  await configureSamba(node, {
    settings: { serverName: "A", port: 445 },
    shares: servedShares([sampleShare({ users: ["s-1-1-0"], readOnlyUsers: ["alice"] })], logins),
    logins,
    maxConnections: 20,
  });
  const config = await readFile(join(workDirectory(node), "smb.conf"), "utf8");
  expect(config).toContain(`valid users = S-1-22-1-${bob.uid} alice\n`);
  expect(config).toContain(`write list = S-1-22-1-${bob.uid}\n`);
});
