import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { LocalSmbGateway } from "#features/access/smb/local-gateway.ts";
import { configureSamba, readStored, workDirectory, writeStored } from "#features/access/smb/samba.ts";
import { servedShares } from "#features/access/smb/served.ts";
import { type Account, ownPasswordKey, passwordKey } from "#features/access/users/accounts.ts";
import { partial } from "#test/support/partial-member.ts";
import { fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";
import { localNode } from "../../../control/services/local-node.ts";
import { alice, bob, sampleShare } from "../shares/samples.ts";

const signingIn = 2 ** 32 - 1;
const laterBob: Account = { ...bob, createdAt: "2026-02-01T00:00:00.000Z" };
const withNewPassword: Account = { ...bob, passwordSetAt: "2026-02-01T00:00:00.000Z" };
const shares = [sampleShare({ users: ["alice", "bob"] })];

/** A Samba to which alice, bob and a client that is still signing in are connected. */
async function connectedSamba() {
  const sessions = new Map([alice.uid, bob.uid, signingIn].map((uid, index) => [`10${index}`, uid]));
  const passwordFilesAtShutdown: string[] = [];
  const messages: (string | undefined)[] = [];
  const status = vi.fn((): string => {
    const entries = [...sessions].map(([pid, uid]) => [pid, { uid, server_id: { pid } }]);
    return JSON.stringify({ sessions: Object.fromEntries(entries) });
  });
  const fake = await fakeNode(async (program, [, pid = "", message]) => {
    messages.push(message);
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
    commands: () =>
      partial<CephCommands>({
        secrets: async () =>
          new Map([passwordKey("bob"), ownPasswordKey("bob")].map((key) => [key, "B".repeat(32)])),
      }),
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
