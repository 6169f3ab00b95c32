import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { newAccount } from "#features/admin/accounts/account-admin.ts";
import { pageSecrets } from "#features/admin/accounts/collection.ts";
import { savedAccounts } from "#features/admin/accounts/saved-accounts.ts";
import { savedAdmission } from "#features/cluster/mesh/feature.ts";
import { savedChannels } from "#features/monitoring/alerts/saved-channels.ts";
import { entry } from "#features/protection/backup/catalog.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { inOrder, planSettings } from "#features/protection/backup/restoring/setting-steps.ts";
import { savedTargets } from "#features/protection/backup/targets/saved-targets.ts";
import {
  defaultPlan,
  initialState,
  removedEntry,
  settingsEntry,
  stateEntry,
} from "#features/protection/backup/targets/stored-targets.ts";
import { type Contents, pack } from "#features/protection/state-backup/contents.ts";
import { seal } from "#features/protection/state-backup/sealed-file.ts";
import { defaultKeep } from "#features/storage/snapshots/scheduling/default-keep.ts";
import { savedPolicies } from "#features/storage/snapshots/scheduling/saved-policies.ts";
import { findPolicy } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { CephWork } from "#node/define-job.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { isInstalled } from "#process/is-installed.ts";
import { Replica } from "#state/secret-store/replica.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { policyKey, shareKey } from "#test/support/entry-keys.ts";
import { MemoryStore } from "#test/support/memory-store.ts";
import { cluster, photos, signal, target } from "#test/support/snapshot-cluster.ts";
import { cluster as clusterId, silent, TestNodes } from "../../../state/document/fixture.ts";

afterEach(() => vi.restoreAllMocks());

const nodes = new TestNodes();
afterAll(() => nodes.remove());
const newDocument = () => nodes.add({ entries: [settingsEntry, stateEntry, removedEntry] }).document;

function configuration(parts: Partial<SavedConfiguration>): SavedConfiguration {
  return {
    admission: "auto",
    settings: {},
    services: {},
    secrets: {},
    isRestoredShare: () => true,
    ...parts,
  };
}

/** By source, null if the setting was restored, and otherwise the reason. */
async function restoreAll(settings: readonly SavedSetting[]): Promise<Record<string, string | null>> {
  const outcomes: Record<string, string | null> = {};
  for (const one of settings) outcomes[one.source] = "skipped" in one ? one.skipped : await one.restore();
  return outcomes;
}

const plan = { ...defaultPlan, keep: "5y" };
function withTargets(...names: string[]) {
  const document = newDocument();
  for (const [index, name] of names.entries()) {
    const [id, addedAt] = [String(index).repeat(12), "2026-01-01T00:00:00.000Z"];
    const url = `/mnt/${name}`;
    settingsEntry.put(document, { name, id, kind: "directory", url, repositoryId: name, addedAt, plan });
    stateEntry.put(document, { ...initialState, damage: `${name} is damaged` }, id);
  }
  return document;
}

it("reads a saved document before and after its compaction, without removed entries", async () => {
  const document = withTargets("usb", "gone");
  document.setSetting("kept", "yes");
  document.setAdmission("closed", null);
  for (const isCompacted of [false, true]) {
    if (isCompacted) await document.replica.convert(signal);
    document.setSetting("removed", "yes");
    document.setSetting("removed", null);
    settingsEntry.remove(document, "gone");
    const { settings, services } = document.view();
    expect(newDocument().readSaved(document.save())).toEqual({ settings, services, admission: "closed" });
  }
});

it.each([
  ["auto", null, "auto", null],
  ["auto", "2001-01-01T00:00:00.000Z", "auto", "approve"],
  ["approve", null, "auto", "approve"],
  ["closed", null, "auto", "closed"],
  ["closed", null, "approve", null],
] as const)(
  "after admission %s until %s, a cluster with %s is advised %s",
  (mode, until, present, advised) => {
    const document = newDocument();
    document.setAdmission(mode, until);
    const note = { source: "admission", skipped: expect.stringContaining(`mesh admission ${advised}`) };
    const { admission } = newDocument().readSaved(document.save());
    expect(savedAdmission(admission, present)).toEqual(advised === null ? [] : [note]);
  },
);

describe("alert channels", () => {
  const id = (digit: number): string => `00000000-0000-4000-8000-00000000000${digit}`;
  const channel = (digit: number, kind: string): string =>
    JSON.stringify({ id: id(digit), kind, target: "x.test" });
  const destination = { kind: "webhook", url: "https://x.test/secret" };
  const settings = {
    "alert.channel.hook": channel(1, "webhook"),
    "alert.channel.alive": channel(2, "heartbeat"),
    "alert.channel.taken": channel(3, "webhook"),
    "alert.channel.old": channel(4, "ntfy"),
  };
  const alertDestinations = {
    [id(1)]: destination,
    [id(2)]: { ...destination, kind: "heartbeat" },
    [id(3)]: destination,
  };

  it("are restored, except heartbeats, taken names and channels whose URL the backup lacks", async () => {
    const add = vi.fn().mockResolvedValue({});
    const present = [{ id: id(5), name: "taken", kind: "ntfy", target: "y.test" }] as const;
    const saved = savedChannels(configuration({ settings, secrets: { alertDestinations } }), present, {
      add,
    });
    expect(await restoreAll(saved)).toEqual({
      "alert:hook": null,
      "alert:alive": expect.stringContaining("alert add alive --heartbeat URL"),
      "alert:taken": expect.stringContaining("was not changed"),
      "alert:old": expect.stringContaining("alert add old --ntfy URL"),
    });
    expect(add.mock.calls).toEqual([["hook", destination]]);
    expect(JSON.stringify(saved)).not.toContain("secret");
  });
});

it("restores accounts with their second factor, and neither replaces an account nor revives a removed one", async () => {
  const replica = new Replica(pageSecrets, {
    store: new MemoryStore(),
    membership: () => ({ cluster: "new", peers: [] }),
    steadyNow: () => 0,
    log: silent,
  });
  // The merge would prefer the saved account, which seems newer.
  const own = newAccount("bert", "viewer", "new hash", 1);
  const anna = {
    ...newAccount("anna", "administrator", "hash", 2),
    totpSecret: { value: "code", version: 2 },
  };
  const page = { accounts: [anna, newAccount("bert", "administrator", "old hash", 2)] };
  await replica.change({ accounts: [own] });
  const list = () =>
    savedAccounts(configuration({ secrets: { page } }), { replica, async beforeFirst() {}, record() {} });
  expect(await list()).toMatchObject([{ access: expect.stringMatching(/administrator.*two-step/) }, {}]);
  await restoreAll(await list());
  expect(replica.state.accounts.toSorted((a, b) => a.createdAt - b.createdAt)).toEqual([own, anna]);
  await replica.change({ removed: [anna.id] });
  expect(await restoreAll(await list())).toMatchObject({
    "account:anna": expect.stringContaining("removed"),
  });
  expect(replica.state.accounts).toEqual([own]);
});

describe("snapshot policies", () => {
  const policy = (keep: string | null) => ({ target: "share:photos", fs: "shares", keep, notBefore: 0 });
  const hourly = ["07", "08", "09"].map((hour) => `scheduled-2026-03-04-${hour}_00_00_UTC`);

  it.each([
    { name: "replaces the default", saved: "48h", present: defaultKeep, result: "48h" },
    { name: "removes the default", saved: null, present: defaultKeep, result: null },
    { name: "keeps the owner's policy", saved: "48h", present: "30h", reason: "was not changed" },
    { name: "keeps the owner's removal", saved: "48h", present: null, reason: "was not changed" },
    { name: "deletes no snapshot", saved: "1h", present: defaultKeep, reason: "would remove 2 existing" },
    { name: "leaves kept snapshots alone", saved: "48h", present: undefined, reason: "but no policy" },
    { name: "leaves another share alone", saved: null, present: defaultKeep, reason: "not restored from" },
  ])("$name", async ({ saved, present, result = present, reason }) => {
    const { state, member, advance } = cluster();
    state.snapshots = [...hourly];
    if (present !== undefined) state.services[policyKey(target)] = policy(present);
    const services = { [shareKey("photos")]: photos, [policyKey(target)]: policy(saved) };
    const isRestoredShare = (): boolean => reason !== "not restored from";
    const settings = savedPolicies(configuration({ services, isRestoredShare }), member, signal);
    expect(await restoreAll(settings)).toEqual({
      "snapshot-policy:share:photos": reason === undefined ? null : expect.stringContaining(reason),
    });
    expect(findPolicy(state.services, target)?.keep).toBe(result);
    await advance(0);
    expect(state.snapshots).toEqual(expect.arrayContaining(hourly));
  });
});

describe("backup targets", () => {
  it("adds only the open repository, and keeps the plan and the known damage of each", async () => {
    const document = newDocument();
    const addAs = vi.fn(async () => removedEntry.get(document.view().services, "usb"));
    const saved = withTargets("nas", "usb").view();
    expect(await restoreAll(savedTargets(saved, { document }, { id: "usb", url: "/new", addAs }))).toEqual({
      "backup-target:nas": expect.stringContaining("backup target add nas /mnt/nas"),
      "backup-target:usb": null,
    });
    expect(addAs.mock.calls).toEqual([["usb"]]);
    expect(await addAs.mock.results[0]?.value).toMatchObject({ plan, checks: { damage: "usb is damaged" } });
    expect(removedEntry.get(document.view().services, "nas")).toMatchObject({ plan });
  });

  it("does not fail a restore from a directory that cannot be a target", async () => {
    const unfit = new MicrocephError("BACKUP_TARGET_UNREACHABLE", "/root/copy on n1 is on the system disk");
    const open = { id: "usb", url: "/root/copy", addAs: () => Promise.reject(unfit) };
    expect(
      await restoreAll(savedTargets(withTargets("usb").view(), { document: newDocument() }, open)),
    ).toEqual({
      "backup-target:usb": expect.stringMatching(/system disk, so no backups run.*target add usb DIRECTORY/),
    });
  });

  it("does not replace a target that has the same name and another repository", async () => {
    const addAs = vi.fn();
    const open = { id: "copy", url: "/mnt/usb", addAs };
    const settings = savedTargets(withTargets("usb").view(), { document: withTargets("usb") }, open);
    expect(await restoreAll(settings)).toEqual({
      "backup-target:usb": expect.stringContaining("has this name"),
    });
    expect(addAs).not.toHaveBeenCalled();
  });
});

it("restores alerts before the data, a policy right after its source, and the target last", () => {
  const step = (source: string, after?: string) => ({ source, after, run: async () => ({ to: source }) });
  const settings = [step("target", "*"), step("policy", "share:a"), step("alert")];
  const order = inOrder([step("share:a"), step("share:b")], settings).map(({ source }) => source);
  expect(order).toEqual(["alert", "share:a", "policy", "share:b", "target"]);
});

it.skipIf(!isInstalled("restic"))(
  "reads the settings from a repository only for another cluster, and fails only a confirmed restore if it cannot",
  { timeout: 60_000 },
  async () => {
    const base = await mkdtemp(join(tmpdir(), "saved-settings-"));
    const passphrase = "the passphrase";
    const location = { kind: "directory", url: join(base, "repository") } as const;
    const contents: Contents = {
      ...{
        v: 1,
        name: "home",
        at: "",
        generation: 1,
        publicNetwork: "",
        voters: [],
        handles: [],
        ceph: null,
      },
      key: { id: clusterId, publicKey: "", privateKey: "" },
      document: Buffer.from(withTargets("usb").save()),
      secrets: {},
    };
    const document = newDocument();
    const work = { cluster: { document }, daemon: { savedSettings: async () => [] }, signal };
    await Repository.use(
      { location, secrets: { passphrase }, directory: base, signal },
      async (repository) => {
        await createCheapRepository(repository.url, passphrase);
        await writeFile(join(base, "cluster.backup"), seal(pack(contents, []), passphrase, {}, 2 ** 14));
        await repository.run({ argv: repository.restic("backup", "cluster.backup") }, { cwd: base });
        const stored = entry.parse({
          ...{ source: "cluster", definition: { kind: "cluster" }, path: "/cluster.backup", bytes: 0 },
          ...{ at: "2026-01-01T00:00:00.000Z", samples: [], removed: false },
          snapshot: (await repository.snapshots())[0]?.id,
        });
        const backup = { id: "0123abcd", catalog: { entries: [stored] }, isOwn: false, repository };
        const planFor = (confirmed: boolean | undefined, change = {}, sources: string[] = []) =>
          planSettings(
            { ...backup, secrets: { passphrase }, ...change },
            { sources, confirmed },
            work as unknown as CephWork,
          );
        await expect(planFor(undefined)).rejects.toMatchObject({ code: "CONSENT_NEEDED" });
        expect((await planFor(undefined, { isOwn: true })).steps).toEqual([]);
        expect((await planFor(undefined, {}, ["cluster"])).omissions.join()).toContain("--yes");
        const unconfirmed = await planFor(false);
        expect(unconfirmed.steps).toEqual([]);
        expect(unconfirmed.omissions.join()).toMatch(/the backup target usb.*--backup 0123abcd --yes/);
        expect((await planFor(true)).steps).toMatchObject([{ source: "backup-target:usb" }]);
        expect((await planFor(true, { isOwn: true })).steps).toEqual([]);
        expect((await planFor(true, {}, ["share:photos"])).steps).toEqual([]);
        expect(document.view().services).toEqual({});
        const changed = { secrets: { passphrase: "a later passphrase" } };
        expect(await planFor(false, changed)).toEqual({
          steps: [],
          omissions: [expect.stringContaining("another passphrase")],
        });
        const [failing] = (await planFor(true, changed)).steps;
        await expect(failing?.run(null, { announce() {} })).rejects.toThrow("another passphrase");
      },
    ).finally(() => rm(base, { recursive: true, force: true }));
  },
);
