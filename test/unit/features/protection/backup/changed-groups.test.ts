import { expect, it } from "vitest";
import {
  accessDifferences,
  refuseWiderShare,
  withFormerReaders,
} from "../../../../../src/features/protection/backup/restoring/changed-groups.ts";
import { restoreUser } from "../../../../../src/features/protection/backup/restoring/restore-users.ts";
import { sharesOf } from "../../../../../src/features/storage/share-volumes/stored-shares.ts";
import { partialMember } from "../../../../support/partial-member.ts";
import { alice, bob, sampleShare, servicesWith } from "../../access/shares/samples.ts";

const child = { ...alice, groups: ["kids"] };
const adult = { ...alice, groups: ["adults"] };
const closed = sampleShare({ users: ["@adults"], readOnlyUsers: ["@kids"] });
const open = { ...closed, allUsers: true };

it.each([
  ["was added again without groups", open, [alice], ["alice"]],
  ["may be added later", open, [], ["alice"]],
  ["has joined a group that writes", closed, [adult], ["alice"]],
  ["has the same groups", open, [child], []],
  ["has lost all access", closed, [alice], []],
  ["would be added without access", closed, [], []],
])("gives no more access to a former reader who %s", (_, share, present, listed) => {
  expect(withFormerReaders(share, { former: [child, bob], present })).toEqual({
    settings: { ...share, readOnlyUsers: ["@kids", ...listed] },
    notes: listed.map(() => expect.stringContaining("microceph share set photos --user alice")),
  });
});

it("names each user whose access differs from the backup", () => {
  const former = [child, bob];
  expect(accessDifferences(closed, closed, { former, present: former })).toEqual([]);
  expect(accessDifferences(closed, open, { former, present: former })).toEqual([
    "bob has write access, but had no access in the backup",
  ]);
  expect(accessDifferences(closed, closed, { former, present: [alice] })).toEqual([
    "alice has no access, but had read access in the backup",
  ]);
});

it("refuses to restore files into a new share that gives a user more access", () => {
  const restoreInto = (users: string[]) => () =>
    refuseWiderShare(closed, sampleShare({ users }), [adult, bob]);
  expect(restoreInto(["alice"])).not.toThrow();
  expect(restoreInto(["alice", "bob"])).toThrow("backup does: bob. Run `microceph share remove photos`");
});

it("shuts a restored user out again, whose denial had ended with the user's removal", async () => {
  const services = { ...servicesWith(closed) };
  const cluster = partialMember({
    document: {
      view: () => ({ services }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
    journal: { entries: () => [] },
    deps: { store: { requiredFormat: () => 7 } },
  });
  const work = { cluster, ceph: { setSecret: async () => undefined }, signal: new AbortController().signal };
  const denying = { ...closed, deniedUsers: ["alice"] };
  await restoreUser({ account: adult, hash: "" }, [denying], work, () => undefined);
  expect(sharesOf(services)).toEqual([denying]);
});

it("names the command that restores the groups of an existing user", async () => {
  const cluster = partialMember({ document: { view: () => ({ services: { "user.alice": adult } }) } });
  const work = {
    cluster,
    ceph: { setSecret: () => expect.unreachable() },
    signal: new AbortController().signal,
  };
  expect(await restoreUser({ account: child, hash: "" }, [], work, () => expect.unreachable())).toEqual({
    skipped: expect.stringContaining("`microceph user set alice --group kids --remove-group adults`"),
  });
});
