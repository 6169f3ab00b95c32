import { expect, it, vi } from "vitest";
import { connectionsToClose } from "#features/access/smb/changed-rights.ts";
import { readLogins } from "#features/access/smb/logins.ts";
import { sambaConfig } from "#features/access/smb/samba-config.ts";
import { servedShares } from "#features/access/smb/served.ts";
import { passwordKey } from "#features/access/users/accounts.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { alice, bob, sampleShare } from "../shares/samples.ts";

const served = (changes: Partial<Share>) => servedShares([sampleShare(changes)], [alice, bob]);

it("omits a share without users, which Samba would open to everybody", () => {
  expect(served({ users: [] })).toEqual([]);
  expect(served({ users: ["removed"] })).toEqual([]);
});

it("lets nobody write through SMB to a share that NFS writes", () => {
  expect(served({ writer: "nfs", allUsers: true })).toMatchObject([
    { writers: [], readers: ["alice", "bob"] },
  ]);
});

const lan = "192.0.2.0/24";
it.each<[Partial<Share>, Partial<Share>, string]>([
  [{}, { users: ["alice", "bob"], quotaBytes: 1 }, ""],
  [{ clients: [lan] }, { clients: [lan, "198.51.100.1"] }, ""],
  [{ clients: [lan] }, {}, ""],
  [{ readOnlyUsers: ["bob"] }, { allUsers: true }, "bob"],
  [{ readOnlyUsers: ["bob"] }, {}, "bob"],
  [{ allUsers: true }, { allUsers: true, readOnlyUsers: ["alice"] }, "alice"],
  [{}, { clients: [lan] }, "everybody"],
  [{}, { users: [] }, "everybody"],
  [{}, { path: "/volumes/other" }, "everybody"],
  [{}, { recycleSeconds: 60 }, "everybody"],
  [{ readOnlyUsers: ["bob"] }, { writer: "nfs" }, "everybody"],
])("a change from %j to %j closes the connections of %j", (before, after, closed) => {
  const { shares, users } = connectionsToClose(served(before), served(after));
  expect([...shares.map(() => "everybody"), ...(users.get("photos") ?? [])].join()).toBe(closed);
});

it("looks only at the users whom a share names", () => {
  let reads = 0;
  const accounts = Array.from({ length: 300 }, (_, index) => ({
    get name(): string {
      reads += 1;
      return `user${index}`;
    },
  }));
  const homes = accounts.map(({ name }) => sampleShare({ name, users: [name] }));
  expect(servedShares(homes, accounts).map(({ writers }) => writers)).toEqual(
    homes.map(({ users }) => users),
  );
  expect(reads).toBeLessThan(10 * accounts.length);
});

it.each(["/srv/100%U", "/srv\\", "/srv\n\tguest ok = yes"])("never writes %j into smb.conf", (work) => {
  const host = {
    cephUser: "smb.n1",
    cephConf: "/ceph.conf",
    smbpasswd: "/smbpasswd",
    work,
    hasShadowCopy: true,
    hasOwnModule: true,
    hasCatiaAndRecycle: true,
    log: "/log",
    signInPipe: "/pipe",
    changeLog: null,
    maxConnections: 20,
  };
  expect(() => sambaConfig({ serverName: "A", port: 445 }, [], host)).toThrow("not valid");
});

it("does not accept an old password while the new one cannot be read", async () => {
  const known = [alice, bob].map((account) => ({ ...account, hash: "A".repeat(32) }));
  const accounts = [{ ...alice, passwordSetAt: "2026-02-01T00:00:00.000Z" }, bob];
  const unreachable = { secrets: () => Promise.reject(new Error("no monitor answers")) };
  expect(await readLogins(unreachable, accounts, known)).toEqual({
    logins: [known[1]],
    missing: ["alice"],
    isUnanswered: true,
  });
  const withoutPassword = { secrets: async () => new Map() };
  expect(await readLogins(withoutPassword, accounts, known)).toMatchObject({
    missing: ["alice"],
    isUnanswered: false,
  });
});

it.each([3, 300])(
  "reads the passwords of %i users with one request, and known passwords with none",
  async (count) => {
    const accounts = Array.from({ length: count }, (_, index) => ({ ...alice, name: `user${index}` }));
    const secrets = vi.fn(
      async () => new Map(accounts.map(({ name }) => [passwordKey(name), "A".repeat(32)])),
    );
    const { logins } = await readLogins({ secrets }, accounts, []);
    expect(logins).toHaveLength(count);
    expect((await readLogins({ secrets }, accounts, logins)).logins).toEqual(logins);
    expect(secrets).toHaveBeenCalledOnce();
  },
);
