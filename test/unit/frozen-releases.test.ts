// What a user stored with any release must open whole. Today's readers open the state directory and the backups that
// each release has really written (test/frozen), and must find what that release reported.
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { readStoredNfs } from "#features/access/nfs/ganesha.ts";
import { rgwSettings } from "#features/access/s3/radosgw.ts";
import { readStored } from "#features/access/smb/samba.ts";
import { listAccounts } from "#features/admin/accounts/account-admin.ts";
import { Activity } from "#features/admin/accounts/activity.ts";
import { pageSecrets } from "#features/admin/accounts/collection.ts";
import { verifyPassword } from "#features/admin/accounts/password-hash.ts";
import { features } from "#features/features.ts";
import { channelsIn } from "#features/monitoring/alerts/channels.ts";
import { destinationSecrets } from "#features/monitoring/alerts/destination-secrets.ts";
import { catalogFile } from "#features/protection/backup/catalog.ts";
import { verifyBackup } from "#features/protection/backup/checking/verify-backup.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { backupsOf, beganAt } from "#features/protection/backup/restic/tags.ts";
import { openBackup as openCatalog } from "#features/protection/backup/restoring/restore-choice.ts";
import { snapshotIn, unpack } from "#features/protection/state-backup/contents.ts";
import { openBackup, unseal } from "#features/protection/state-backup/sealed-file.ts";
import { type RouteName, routes } from "#features/routes.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { declarationsOf } from "#node/feature.ts";
import { fsidOf, networksOf, votersOf } from "#node/member/cluster-facts.ts";
import { cephSecret, clusterKeySecret } from "#node/member/genesis.ts";
import { journalOf } from "#node/member/member-parts.ts";
import { isIntactKey } from "#node/member/voting/cluster-keys.ts";
import { recordKey, recordSchema } from "#node/member/voting/voter-record.ts";
import { daemonDepsOf } from "#node/runtime-of.ts";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdProcess } from "#state/etcd/etcd-process.ts";
import { placeRestored, restoreSnapshot } from "#state/etcd/snapshot.ts";
import { auditJournal } from "#state/journal/journal-audit.ts";
import { catchUp } from "#state/journal/read-records.ts";
import { Secrets } from "#state/journal/secrets.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { frozenReleases, thaw } from "#test/frozen/frozen.ts";
import { openMember, type ThawedNode } from "#test/frozen/thawed-member.ts";
import { releasedCommits } from "#test/lab/support/released.ts";
import { handle } from "#test/sim/life/api.ts";
import { quickTimers, quiet } from "#test/support/etcd-cluster.ts";
import { partial } from "#test/support/partial-member.ts";
import { oldestFormat } from "#version/formats.ts";

/** The routes that answer from stored state, each with the fields that depend on running daemons instead. */
const storedRoutes: readonly (readonly [RouteName, ...string[]])[] = [
  ["settings"],
  ["tokens"],
  ["zones", "bucket"],
  ["clientConfig"],
  ["logLevel"],
  ["journal"],
  ["jobs"],
  ["disks", "state", "reason"],
  ["gateways", "state"],
  ["nfs", "state"],
  ["smb", "state"],
  ["exports"],
  ["shares", "used_bytes", "problem", "unconfirmed"],
  ["users"],
  ["snapshotPolicies"],
  ["connectedClients"],
  ["backupTargets", "utc_offset_minutes"],
];

const releases = frozenReleases();
const { signal } = new AbortController();

it("has a frozen state directory of every release and of every released format", () => {
  const advice = "Run: npm run freeze -- FORMAT COMMIT";
  expect(releases.map(({ commit }) => commit).sort(), advice).toEqual(releasedCommits.toSorted());
  const formats = Array.from({ length: oldestFormat }, (_, index) => index + 1);
  expect([...new Set(releases.map(({ format }) => format))], advice).toEqual(formats);
});

describe.each(releases)("what $commit has stored in format $format", { timeout: 120_000 }, (release) => {
  const { replies, given } = release;
  // Each release has described the admission mode with other derived fields.
  const { mode, until } = release.document.admission;
  const document = { ...release.document, admission: { mode, until } };
  const mesh = replies["/1.0/mesh"] as MeshStatus;
  let directory: string;
  let node: ThawedNode;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "frozen-"));
    thaw(release, directory);
    node = await openMember(join(directory, "state"), release.at);
  });
  afterAll(() => {
    node?.cluster.document.close();
    node?.store.close();
    rmSync(directory, { recursive: true });
  });

  /** Starts a real etcd on the data, and reads the journal into an empty copy, as a new member does. */
  async function expectWholeEtcd(dir: string): Promise<void> {
    const { handle, options, deps, journal } = node.cluster;
    const cluster = options.cluster.id;
    const process = new EtcdProcess(
      { dir, name: handle, peers: [], mode: "existing", token: cluster, timers: quickTimers },
      { log: quiet },
    );
    const store = LocalStore.open(`${dir}-copy.db`);
    onTestFinished(() => process.stop().finally(() => store.close()));
    await process.start();
    const etcd = new EtcdClient({ socketPath: process.clientSocket });
    const copy = journalOf(options, { ...deps, store });
    copy.open();
    await catchUp(etcd, copy);
    expect(copy.entries()).toEqual(journal.entries());
    expect(await auditJournal({ cluster, etcd, copy, signal, signRecord: expect.unreachable }, true)).toEqual(
      [],
    );
    const secrets = new Secrets({ etcd, lease: expect.unreachable });
    const key = await secrets.get(clusterKeySecret);
    expect([isIntactKey(clusterKeySecret, key), fieldsOf(key).id]).toEqual([true, mesh.cluster?.id]);
    expect(await secrets.get(cephSecret)).toMatchObject({ adminKey: release.adminKey });
  }

  it("has the identity, the membership and the access to Ceph", () => {
    const { self, handle, options, journal, deps } = node.cluster;
    expect(mesh).toMatchObject({
      self: { id: self, handle },
      cluster: { id: options.cluster.id, name: options.cluster.name, fsid: fsidOf(journal.entries()) },
    });
    expect([...journal.members().keys()]).toEqual([self]);
    expect(votersOf(journal.entries())).toEqual([self]);
    expect(recordSchema.parse(node.store.get(recordKey)).members).toEqual([{ handle, peer: self }]);
    expect(deps.cephNode.access).toMatchObject({
      adminKey: release.adminKey,
      publicNetwork: networksOf(journal.entries())?.publicNetwork,
    });
  });

  it("has the whole document, and today's schemas drop no entry and no field", () => {
    expect(node.cluster.document.problems()).toEqual([]);
    expect(node.cluster.document.view()).toMatchObject(document);
    const { entries } = declarationsOf(features);
    const { services } = node.cluster.document.view();
    const parsed = entries.flatMap((kind) =>
      [...kind.all(services)].map(([id, value]) => [kind.keyOf(id), value]),
    );
    // 0.2.0 noted which backup a retry continues. The repository itself now shows the finished sources.
    const stored = JSON.stringify(document.services, (key, value) =>
      key === "retryBase" ? undefined : value,
    );
    expect(Object.fromEntries(parsed)).toMatchObject(JSON.parse(stored));
  });

  it("keeps the whole document when it is compacted", async () => {
    const { replica } = node.cluster.document;
    await replica.convert(signal);
    replica.compact();
    node.cluster.document.close();
    node.cluster.document.open();
    expect(node.cluster.document.view()).toMatchObject(document);
  });

  for (const [route, ...liveFields] of storedRoutes.filter(([route]) => routes[route].path in replies)) {
    it(`answers GET ${routes[route].path} as the release did`, async () => {
      const reported = JSON.parse(JSON.stringify(replies[routes[route].path]), (key, value) =>
        liveFields.includes(key) ? undefined : value,
      );
      expect(await handle(node, route, {})).toMatchObject(reported);
    });
  }

  it("has jobs whose requests and progress today's schemas accept", () => {
    const kinds = features.flatMap(({ jobs = [] }) => jobs);
    for (const { kind, request, memory } of node.jobs.list()) {
      const { schemas } =
        kinds.find((one) => one.kind === kind) ?? expect.unreachable(`no job is named ${kind}`);
      expect(schemas.request.parse(request), kind).toMatchObject(request as object);
      // Progress that does not match is discarded without an error, and the job then starts again.
      if (memory !== null) expect(schemas.memory?.safeParse(memory).success, kind).toBe(true);
    }
  });

  it("has the records from which the daemons start", async () => {
    const { handle } = node.cluster;
    const deps = daemonDepsOf(node.cluster);
    const stored = (path: string): Json => JSON.parse(readFileSync(join(directory, "state", path), "utf8"));
    const osds = document.nodes[node.cluster.self]?.osds?.map(({ osd, uuid }) => ({ osd, uuid }));
    expect(await listLocalOsds(deps)).toMatchObject(osds ?? expect.unreachable("the release listed no OSDs"));
    const units = globSync("*", { cwd: deps.paths.supervisors });
    expect(units).toEqual(expect.arrayContaining(["mon.n1", "osd.1", "rgw.n1"]));
    for (const unit of units) {
      const spec = await new UnitDirectory(deps.paths.supervisors, unit).spec();
      expect({ spec }, unit).toMatchObject({ spec: stored(`supervisors/${unit}/spec.json`) });
    }
    expect({
      rgw: await rgwSettings(deps, handle),
      nfs: await readStoredNfs(deps, handle),
      smb: await readStored({ ...deps, handle }),
    }).toMatchObject({
      rgw: stored("data/rgw/ceph-n1/settings.json"),
      nfs: units.includes("nfs.n1") ? stored("data/nfs/ceph-n1/told.json") : null,
      smb: units.includes("smb.n1") ? stored("data/smb/ceph-n1/server.json") : null,
    });
  });

  it("has the journal and the keys in etcd", () => expectWholeEtcd(join(directory, "state/etcd")));

  it("has a whole backup of the configuration", async () => {
    await using file = await openBackup(join(directory, "usb/cluster.backup"));
    const packed = await unseal(file, given.passphrase);
    const contents = await unpack(packed);
    const { settings, services, admission } = document;
    expect(node.cluster.document.readSaved(contents.document)).toEqual({
      settings,
      services,
      admission: admission.mode,
    });
    expect(contents).toMatchObject({
      key: { id: mesh.cluster?.id },
      voters: [mesh.self.id],
      ceph: { access: node.cluster.deps.cephNode.access, records: { keyStore: { "owner/note": "kept" } } },
    });
    const { auth, settings: options } = contents.ceph?.records ?? {};
    expect(auth?.find(({ entity }) => entity === "client.admin")?.key).toBe(release.adminKey);
    expect(options?.find(({ name }) => name === "osd_max_trimming_pgs")).toMatchObject({
      section: "osd",
      value: "3",
    });
    node.secrets.prepareRestore(contents.secrets);
    const { accounts } = pageSecrets.schema.parse(contents.secrets.page ?? pageSecrets.empty);
    expect(accounts).toEqual(pageSecrets.read(node.store).state.accounts);
    const dir = join(directory, "restored");
    await restoreSnapshot(dir, {
      name: node.cluster.handle,
      token: contents.key.id,
      snapshot: snapshotIn(packed),
    });
    await placeRestored(dir);
    await expectWholeEtcd(dir);
  });

  // Accounts, alerts and backups of data came with format 3.
  if (release.format < 3) return;

  it("has the accounts and the alert channels with their secrets", async () => {
    const replica = node.secrets.replicaOf(pageSecrets);
    expect(await listAccounts({ replica })).toMatchObject(replies["/1.0/ui/accounts"] as object);
    const activity = new Activity(partial<ConstructorParameters<typeof Activity>[0]>({ replica }));
    expect(await activity.list(100)).toMatchObject(replies["/1.0/ui/activity"] as object);
    const { accounts } = await replica.current();
    expect(await verifyPassword(given.password, accounts[0]?.passwordHash.value)).toBe(true);
    const destinations = await node.secrets.replicaOf(destinationSecrets).current();
    const { channels } = replies["/1.0/alerts/channels"] as { channels: Record<string, string>[] };
    expect(
      channelsIn(node.cluster.document.view().settings).map(({ name, id }) => ({
        name,
        ...destinations[id],
      })),
    ).toEqual(channels.map(({ name, kind }) => ({ name, kind, url: given.alertUrl })));
  });

  it("has a whole backup of the data", async () => {
    const location = { kind: "directory", url: join(directory, "usb/repository") } as const;
    const secrets = { passphrase: given.passphrase };
    await Repository.use(
      { location, secrets, directory: join(directory, "restic"), signal },
      async (repository) => {
        const snapshots = await repository.snapshots();
        const backups = backupsOf(snapshots);
        expect(replies["/1.0/backup/targets/usb/backups"]).toMatchObject(
          backups.map((one) => ({ id: one.id, at: beganAt(one) })),
        );
        const host = backups[0]?.host ?? "";
        const { id, catalog } = await openCatalog(repository, snapshots, {
          id: undefined,
          ownHost: host,
          isEverything: true,
        });
        expect(catalog).toMatchObject(JSON.parse(await repository.read(["dump", id, `/${catalogFile}`])));
        const sources = ["bucket:docs", "image:vms/disk", "share:photos"];
        for (const source of sources) {
          const entry =
            catalog.entries.find((one) => one.source === source) ?? expect.unreachable(`no ${source}`);
          expect(await repository.read(["dump", entry.snapshot, entry.path]), source).toContain(given.note);
        }
        const { samples } = await verifyBackup({ repository, host, part: "all", report() {} });
        expect(samples).toBeGreaterThanOrEqual(sources.length);
      },
    );
  });
});
