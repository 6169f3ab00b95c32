// A removal deletes only what it names, and only a removal ends a snapshot policy. Real Ceph on one host.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const confirm = "--yes-i-really-mean-it";

labSuite("removals", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const refusal = async (line: string): Promise<string> =>
    (await cluster.cli("n1", ...line.split(" "))).stderr;
  const shell = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  // A snapshot that is in progress when its file system disappears delays the leader by two minutes.
  const until = (what: string, check: () => Promise<boolean>): Promise<boolean> =>
    lab.waitFor(what, check, { deadlineMs: 200_000, everyMs: 2000 });
  const checksumOf = (image: string): Promise<string> => shell(`rbd export --no-progress ${image} - | cksum`);
  const policies = (): Promise<string> => run("snapshot policy list --format csv");
  const warnings = async (): Promise<string> =>
    (await lab.cephStatus("n1")).conditions
      .flatMap(({ code, text }) => (code === "SNAPSHOTS_STOPPED" ? text : []))
      .join("\n");

  async function createPools(...names: string[]): Promise<void> {
    for (const name of names) await run(`pool create ${name} --pg-num 4`);
  }

  /** Creates a user with one object in the bucket `open`, and one locked object in the bucket `locked`. */
  async function userWithLock(name: string, open: string, locked: string, ...lockHeaders: string[]) {
    const { keys, endpoints }: S3User = JSON.parse(await run(`s3 user add ${name} --format json`));
    const credentials = `${keys[0]?.access_key}:${keys[0]?.secret_key}`;
    const curl = ["curl", "-sS", "--aws-sigv4", "aws:amz:default:s3", "--user", credentials];
    const s3 = (method: string, path: string, ...options: string[]): Promise<string> =>
      lab.run("n1", [...curl, "-X", method, ...options, `${endpoints[0]}/${path}`], minutes(1));
    const header = (text: string): string[] => ["-H", text];
    const body = [...header("Content-Type: text/plain"), "--data-binary", "evidence"];
    const answers = [
      await s3("PUT", open),
      await s3("PUT", `${open}/one`, ...body),
      await s3("PUT", locked, ...header("x-amz-bucket-object-lock-enabled: true")),
      await s3("PUT", `${locked}/one`, ...body, ...lockHeaders.flatMap(header)),
    ];
    expect(answers.join("")).toBe("");
    return s3;
  }

  beforeAll(async () => {
    lab = await Lab.up("removals", { nodes: 1 });
    cluster = new LabCluster(lab);
    await run("cluster bootstrap");
    await run("disk add loop,2G,1");
    await run("enable rgw");
  });
  afterAll(() => lab?.down());

  it("of a user delete nothing while one object is under retention", async () => {
    const retention = [
      "x-amz-object-lock-mode: COMPLIANCE",
      "x-amz-object-lock-retain-until-date: 2037-01-01T00:00:00Z",
    ];
    const s3 = await userWithLock("alice", "drafts", "records", ...retention);
    expect(await refusal(`s3 user remove alice --delete-objects ${confirm}`)).toMatch(
      /object lock.*: records /,
    );
    expect([await s3("GET", "drafts/one"), await s3("GET", "records/one")]).toEqual(["evidence", "evidence"]);
  });

  it("of a tenant's user wait for the end of a legal hold", async () => {
    const s3 = await userWithLock("acme$tina", "drafts", "held", "x-amz-object-lock-legal-hold: ON");
    expect(await refusal(`s3 user remove acme$tina --delete-objects ${confirm}`)).toMatch(
      /object lock.*: acme\/held /,
    );
    expect(await s3("GET", "held/one")).toBe("evidence");
    const [, version] = /<VersionId>(.*?)</.exec(await s3("GET", "held?versions=")) ?? [];
    const release = "<LegalHold><Status>OFF</Status></LegalHold>";
    await s3("PUT", "held/one?legal-hold=", "-H", "Content-Type: text/xml", "--data-binary", release);
    const deleteVersion = (id = ""): Promise<string> =>
      s3("DELETE", `held/one?versionId=${encodeURIComponent(id)}`);
    expect([await s3("DELETE", "held/one"), await deleteVersion(version)]).toEqual(["", ""]);
    // Only a delete marker is left, which Ceph does not count as an object.
    expect(await refusal(`s3 user remove acme$tina --delete-objects ${confirm}`)).toMatch(
      /delete markers: acme\/held .*USER_HAS_BUCKETS/s,
    );
    expect(await s3("GET", "drafts/one")).toBe("evidence");
    const [, marker] = /<VersionId>(.*?)</.exec(await s3("GET", "held?versions=")) ?? [];
    expect(await deleteVersion(marker)).toBe("");
    await run(`s3 user remove acme$tina --delete-objects ${confirm}`);
    expect(await run("s3 bucket list --format csv")).toMatch(/^drafts,alice,1,.*\nrecords,alice,1,.*\n$/);
  });

  it("of the gateways' pools are refused while an object may be locked", async () => {
    await userWithLock("bob", "notes", "contracts", "x-amz-object-lock-legal-hold: ON");
    await run("pool create scratch --pg-num 4 --application rgw");
    await run("disable rgw --all");
    for (const pool of ["default.rgw.buckets.data", "default.rgw.meta", ".rgw.root"])
      expect(await refusal(`pool remove ${pool} --force ${confirm}`)).toMatch(
        /object lock.*contracts.*POOL_NEEDED/s,
      );
    await run(`pool remove scratch ${confirm}`);
    await shell(
      "for name in records contracts; do radosgw-admin bucket rm --bucket=$name --purge-objects; done",
    );
    await run(`pool remove default.rgw.buckets.non-ec ${confirm}`);

    // `radosgw-admin` cannot read the buckets while the log pool is full.
    await shell("ceph osd pool set-quota default.rgw.log max_objects 1");
    await until("the log pool to be full", async () =>
      (await shell("ceph osd pool ls detail")).includes("full_quota"),
    );
    const removeIndex = `pool remove default.rgw.buckets.index ${confirm}`;
    expect(await refusal(`${removeIndex} --force`)).toMatch(/could not be checked: all buckets.*quota/s);

    // The index pool is replaced by one that no OSD has, as after the removal of the only disks that held it.
    await shell(`ceph osd crush add-bucket void root; ceph osd crush rule create-replicated void void osd
      ceph osd pool rename default.rgw.buckets.index former.rgw.index
      ceph osd pool create default.rgw.buckets.index 1 1 replicated void`);
    await until("the manager to list the new pool", async () =>
      (await shell("ceph pg stat")).includes("unknown"),
    );
    expect(await refusal(`pool remove default.rgw.buckets.data --force ${confirm}`)).toContain(
      "have lost data: default.rgw.buckets.index.",
    );
    await run(`${removeIndex} --force`);

    // The check must not make `radosgw-admin` create a pool again that has just been removed.
    const pools = async (): Promise<string[]> =>
      (await shell("ceph osd pool ls")).match(/^.*\.rgw\..*$/gm) ?? [];
    for (const pool of await pools()) await run(`pool remove ${pool} ${confirm}`);
    expect(await pools()).toEqual([]);
  });

  it("of a pool name every image elsewhere that needs the pool", async () => {
    await createPools("templates", "guests");
    await shell(`head -c 8M /dev/urandom >/run/golden
      for name in debian old; do rbd import --no-progress /run/golden templates/$name; rbd snap create templates/$name@gold; done
      rbd snap protect templates/debian@gold; rbd namespace create guests/team
      for name in web binned; do rbd clone templates/debian@gold guests/$name; done
      rbd clone --rbd-default-clone-format 2 templates/debian@gold guests/team/db
      rbd clone templates/debian@gold templates/local
      rbd clone templates/debian@gold guests/flat --image-feature layering; rbd snap create guests/flat@before; rbd flatten guests/flat
      rbd clone --rbd-default-clone-format 2 templates/old@gold guests/legacy
      rbd create guests/split --size 8M --data-pool templates; rbd create guests/plain --size 8M
      rbd create templates/moving --size 8M; rbd migration prepare templates/moving guests/moving
      rbd trash mv guests/binned`);
    // Ceph keeps the data of a removed snapshot for its clones, unless the snapshot is protected.
    await run(`snapshot remove image:templates/old gold ${confirm}`);
    expect(await refusal(`snapshot remove image:templates/debian gold ${confirm}`)).toContain(
      "SNAPSHOT_IN_USE",
    );
    await shell("rbd trash mv templates/old");

    const text = await refusal(`pool remove templates ${confirm}`);
    expect(text).toContain("[POOL_NEEDED]");
    for (const name of ["web", "team/db", "binned", "flat", "legacy", "split", "moving"])
      expect(text).toContain(`guests/${name}`);
    expect(text).not.toMatch(/guests\/plain|templates\/local/);

    await shell(`for name in web team/db legacy; do rbd flatten guests/$name; done
      rbd migration execute guests/moving; rbd migration commit guests/moving
      rbd snap purge guests/flat; rbd rm guests/split; rbd trash purge guests`);
    await run(`pool remove templates ${confirm}`);
    const golden = await shell("cksum </run/golden");
    for (const name of ["web", "team/db", "flat", "legacy"])
      expect(await checksumOf(`guests/${name}`)).toBe(golden);
  });

  it("of a pool are refused while its primary images are mirrored", async () => {
    await createPools("mirrored", "lost");
    // Images that have already lost their parent or their data pool must not prevent other removals.
    await shell(`rbd create lost/base --size 8M; rbd snap create lost/base@gold
      rbd clone --rbd-default-clone-format 2 lost/base@gold guests/orphan; rbd create guests/hollow --size 8M --data-pool lost
      ceph tell 'mon.*' config set mon_allow_pool_delete true; ceph osd pool rm lost lost --yes-i-really-really-mean-it`);
    await shell(`rbd create mirrored/disk --size 8M; rbd mirror pool enable mirrored image
      rbd mirror pool peer add mirrored client.west@west; rbd mirror image enable mirrored/disk snapshot
      rbd create mirrored/copy --size 8M; rbd mirror image enable mirrored/copy snapshot; rbd mirror image demote mirrored/copy`);
    const text = await refusal(`pool remove mirrored --force ${confirm}`);
    expect(text).toMatch(/mirrored\/disk.*POOL_NEEDED/s);
    expect(text).not.toContain("mirrored/copy");
    await shell("rbd mirror image disable mirrored/disk");
    expect(await refusal("pool remove mirrored")).toMatch(/1 mirrored image.*DATA_LOSS_UNCONFIRMED/s);
    await run(`pool remove mirrored ${confirm}`);
  });

  it("of a pool name the images that a client has open, and delete them only with --force", async () => {
    await createPools("busy");
    await shell(`rbd namespace create busy/team; rbd create busy/team/open --size 8M; rbd create busy/idle --size 8M
      sleep 60 2>/dev/null | rbd watch busy/team/open >/dev/null 2>&1 &`);
    await until("the client", async () => (await shell("rbd status busy/team/open")).includes("watcher="));
    const text = await refusal(`pool remove busy ${confirm}`);
    expect(text).toMatch(/mapped or open: busy\/team\/open \(on [\d.]+\).*POOL_NEEDED/s);
    expect(text).not.toContain("idle");
    expect(await run(`pool remove busy --force ${confirm}`)).toContain("mapped or open: busy/team/open.");
  });

  it("end the policy of an image, which follows renames and outlasts a stay in the trash", async () => {
    await createPools("vms");
    await shell("rbd namespace create vms/team; rbd create vms/team/disk --size 8M");
    await run("snapshot policy set image:vms/team/disk --keep 5min");
    const hasSnapshot = async (spec: string): Promise<boolean> =>
      (await shell(`rbd snap ls ${spec}`)).includes("scheduled-");
    await until("the first snapshot", () => hasSnapshot("vms/team/disk"));
    await shell("rbd snap purge vms/team/disk; rbd trash mv vms/team/disk; ceph osd pool rename vms away");
    await until("the leader to miss the image", async () => (await warnings()) !== "");
    expect(await warnings()).toContain("microceph snapshot policy remove image:vms/team/disk");
    await shell(`rbd trash restore away/team/$(rbd trash ls away/team | cut -d' ' -f1)
      rbd rename away/team/disk away/team/größer`);
    await until("a new snapshot", () => hasSnapshot("away/team/größer"));
    await until("the warning to end", async () => (await warnings()) === "");
    expect(await policies()).toMatch(/^image:away\/team\/größer,.*\n$/);
    // The removal comes before the leader has followed this rename.
    await shell(`ceph osd pool rename away gone; microceph pool remove gone ${confirm}`);
    expect([await policies(), await warnings()]).toEqual(["", ""]);
  });

  it("end the policy of a file system, which its absence only suspends, and which follows it to a new name", async () => {
    await run("fs create home");
    await run("snapshot policy set fs:home --keep 5min");
    await until("a snapshot", async () => (await run("snapshot list fs:home")).includes("scheduled-"));
    await shell(`ceph fs fail home || ceph fs fail home ${confirm}; ceph fs rm home ${confirm}`);
    const isNoticed = async (): Promise<boolean> =>
      (await warnings()).includes("fs:home") || !(await policies()).includes("fs:home");
    await until("the leader to miss the file system", isNoticed);
    expect(await warnings()).toContain("microceph snapshot policy remove fs:home");
    await shell(
      "ceph fs new house cephfs.home.meta cephfs.home.data --force --recover; ceph fs set house joinable true",
    );
    await until("the warning to end", async () => (await warnings()) === "");
    expect(await policies()).toMatch(/^fs:house,.*\n$/);

    // A directory's layout can name any data pool of the file system, and an image can store its data there too.
    await run("pool create extra --pg-num 4 --application cephfs");
    await createPools("disks");
    await shell("rbd create disks/guest --size 8M --data-pool extra; ceph fs add_data_pool house extra");
    expect(await refusal(`pool remove extra ${confirm}`)).toMatch(/file system \(house\).*POOL_NEEDED/s);
    expect(await refusal(`fs remove house ${confirm}`)).toMatch(/disks\/guest.*POOL_NEEDED/s);
    await shell("rbd rm disks/guest");
    await run(`fs remove house ${confirm}`);
    expect([await policies(), await warnings()]).toEqual(["", ""]);
  });

  it("skip unreadable images with --force, but not a clone beside them", async () => {
    await createPools("origin", "damaged");
    await run("fs create work");
    // The image `bad` has a corrupt header. The rule of the pool `stuck` reaches no OSD, so that pool never answers.
    await shell(`rbd create origin/base --size 8M; rbd snap create origin/base@gold
      rbd clone --rbd-default-clone-format 2 origin/base@gold damaged/web; rbd create damaged/bad --size 8M
      id=$(rbd info damaged/bad | sed -n 's/.*block_name_prefix: rbd_data[.]//p')
      rados -p damaged setomapval rbd_header.$id size x
      ceph osd crush add-bucket nowhere root; ceph osd crush rule create-replicated nowhere nowhere osd
      ceph osd pool create stuck 1 1 replicated nowhere`);
    expect(await refusal(`pool remove origin --force ${confirm}`)).toMatch(
      /damaged\/web \(clone\).*POOL_NEEDED/s,
    );
    expect(await refusal(`pool remove stuck ${confirm}`)).toMatch(/could not be checked: damaged .*--force/s);
    expect(await refusal(`pool remove damaged ${confirm}`)).toMatch(/could not be checked: stuck .*--force/s);
    expect(await run(`pool remove stuck --force ${confirm}`)).toContain("could be checked: damaged.");
    expect(await refusal(`fs remove work ${confirm}`)).toMatch(/could not be checked: damaged .*--force/s);
    expect(await run(`fs remove work --force ${confirm}`)).toContain("could be checked: damaged.");
    expect(await run(`pool remove damaged ${confirm}`)).toBe("Removed pool damaged.\n");
  });
});
