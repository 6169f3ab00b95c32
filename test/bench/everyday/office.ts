// The cluster of the benchmark `everyday`: three members with a virtual IP, and a client host.
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ApiClient } from "#api/client.ts";
import { type Account, accountEntry, passwordKey, uidFor } from "#features/access/users/accounts.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import { defaultRecycleSeconds } from "#features/storage/share-volumes/bin-defaults.ts";
import { share as shareSchema } from "#features/storage/share-volumes/share-schema.ts";
import { fileOwnerId, shareEntry, shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { defaultKeep } from "#features/storage/snapshots/scheduling/default-keep.ts";
import { policyEntry, targetId } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Json } from "#ids/json.ts";
import { controlSocket } from "#scripts/lab/control-socket.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { workDuring } from "#test/lab/support/work-counter.ts";
import type { Contents } from "./sizes.ts";

export const clientHost = "n4";
const repository = "/mnt/usb/backup";

export class Office {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  /** The member that receives the commands, and has the backup disk. */
  readonly host: BackupHost;
  readonly #vip: string;
  #backupDisk = "";

  private constructor(lab: Lab, vip: string) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
    this.host = new BackupHost(lab, "n1");
    this.#vip = vip;
  }

  /** Creates the small cluster. */
  static async create(lab: Lab): Promise<Office> {
    const office = new Office(lab, (await lab.node("n1")).ip.replace(/\.\d+$/, ".100"));
    await office.#createContents();
    return office;
  }

  get api(): ApiClient {
    return new ApiClient({
      socketPath: controlSocket(this.lab.hosts.node("n1").holder),
      deadlineMs: 120_000,
    });
  }

  async #createContents(): Promise<void> {
    await this.cluster.formedWithDisks(trio, async () => ["loop,4G,1"]);
    await this.lab.add(clientHost, { bare: true });
    for (const user of ["anna", "bert", "cleo"]) await addUser(this.lab, "n1", user);
    this.#backupDisk = await this.host.attachDisk("2G");
    await this.host.sh(`
      microceph share create files --user anna --user bert --vip ${this.#vip}/24
      microceph share create 'Café team' --user anna
      microceph s3 bucket create docs --owner app
      microceph pool create vms --pg-num 8; rbd create --size 4M vms/disk
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off`);
    await this.host.useCheapKey(repository);
    await this.#writeFiles(0, 100);
    await this.host.sh("for name in one two three; do microceph snapshot create files $name; done");
    await this.cluster.healthy("n1");
  }

  async #writeFiles(first: number, end: number): Promise<void> {
    const path = await this.host.sh("ceph fs subvolume getpath shares files --group_name microceph-shares");
    const script = join(import.meta.dirname, "../ceph/write-items.py");
    const range = [first, end, 1, 0].map(String);
    await this.lab.run("n1", ["python3", "-B", script, "share", path.trim(), ...range], minutes(20));
  }

  /** Writes the contents directly into Ceph and the document, because the commands would take a quarter of an hour. */
  async grow(contents: Contents): Promise<void> {
    await this.#writeFiles(100, contents.files);
    const [paths] = await Promise.all([this.#fillCeph(contents), this.#fillS3(contents)]);
    const { self, cluster } = await this.lab.mesh("n1");
    const input = JSON.stringify({
      self: self.id,
      cluster: cluster?.id,
      services: entriesOf(contents, paths, await this.api.users()),
    });
    await this.lab.kill("n1", "daemon");
    await this.lab.run("n1", ["node", join(import.meta.dirname, "fill-document.ts")], {
      ...minutes(10),
      input,
    });
    await this.lab.start("n1");
    const { name } = contents.users.at(-1) ?? { name: "" };
    await this.#untilServed(name, name);
    await this.cluster.settled("n1");
    await this.untilScheduled();
  }

  /** A new leader checks every snapshot policy, which would distort the figures. */
  async untilScheduled(): Promise<void> {
    const isDone = async (): Promise<boolean> => {
      const work = await Promise.all(trio.map((node) => workDuring(this.lab, node, () => delay(15_000))));
      return !work.some(({ cephCommands }) => cephCommands.some((one) => one.includes("snap-schedule")));
    };
    await this.lab.waitFor("the snapshot schedules", isDone, minutes(30));
  }

  async #fillCeph({ shares, users, images, snapshots }: Contents): Promise<string[]> {
    const secrets = Object.fromEntries(
      users.map(({ name }) => [passwordKey(name), ntHash(passwordOf(name))]),
    );
    const subvolumes = shares.map(({ name }) => shareId(name));
    const input = JSON.stringify({ owner: fileOwnerId, subvolumes, snapshots, secrets, images });
    const script = join(import.meta.dirname, "fill-ceph.py");
    return (await this.lab.json("n1", ["python3", "-B", script], { ...minutes(20), input })) as string[];
  }

  async #fillS3({ s3Users, buckets }: Contents): Promise<void> {
    const curl = (user: string): string =>
      `${signedCurl({ access_key: user, secret_key: "secret" })} -o /dev/null -X PUT`;
    const url = `http://${this.#vip}`;
    const lines = [
      "radosgw-admin user create --uid=setup --display-name=setup --access-key=setup --secret-key=secret --caps='users=*'",
      ...s3Users.map(
        (user) =>
          `${curl("setup")} '${url}/admin/user?access-key=${user}&display-name=${user}&secret-key=secret&uid=${user}'`,
      ),
      ...buckets.map(({ name, owner }) => `${curl(owner)} ${url}/${name}`),
      "radosgw-admin user rm --uid=setup",
    ];
    await this.lab.run("n1", ["sh", "-e"], { ...minutes(20), input: lines.join("\n") });
  }

  async #untilServed(user: string, share: string): Promise<void> {
    const line = [...new SmbClient(this.lab, clientHost, this.#vip).command(user, share), "-c", "ls"];
    const isServed = async (): Promise<boolean> =>
      (await this.lab.exec(clientHost, ["timeout", "3", ...line])).exitCode === 0;
    await this.lab.waitFor(`${user} to list ${share}`, isServed, { ...minutes(15), everyMs: 250 });
  }

  /** Cuts the power of the host that serves the shares. Returns the seconds until a new client lists a share. */
  async failOver(): Promise<number> {
    const serves = (node: string): boolean =>
      this.lab.processes(node).some(({ args }) => /smbd/.test(args[0] ?? ""));
    const holder = trio.find(serves);
    if (holder === undefined) throw new Error("no member runs smbd");
    await this.lab.kill(holder, "all");
    const start = performance.now();
    await this.#untilServed("anna", "files");
    const seconds = (performance.now() - start) / 1000;
    await this.lab.start(holder);
    await this.cluster.formed(trio);
    await this.host.sh(
      `mountpoint -q /mnt/usb || { mount -t tmpfs mnt /mnt; mkdir /mnt/usb; mount ${this.#backupDisk} /mnt/usb; }`,
    );
    await this.cluster.healthy("n1");
    return seconds;
  }
}

/** The entries that `user add` and `share create` would write, by their keys. */
function entriesOf(
  { users, shares }: Contents,
  paths: readonly string[],
  present: readonly Pick<Account, "name" | "uid">[],
): Record<string, Json> {
  const entries: Record<string, Json> = {};
  const document = { setService: (key: string, value: Json) => Object.assign(entries, { [key]: value }) };
  const createdAt = new Date().toISOString();
  const accounts: Account[] = present.map(({ name, uid }) => ({ name, uid, passwordSetAt: createdAt }));
  for (const { name, groups } of users) {
    const account = {
      name,
      uid: uidFor(name, accounts),
      passwordSetAt: createdAt,
      createdAt,
      groups: groups.toSorted(),
      home: name,
    };
    accounts.push(account);
    accountEntry.put(document, account);
  }
  for (const [index, { name, users: admitted, isHome }] of shares.entries()) {
    const share = shareSchema.parse({
      ...{ name, fs: "shares", smb: true, nfs: false, writer: "smb", path: paths[index], createdAt },
      ...{ allUsers: false, users: admitted, readOnlyUsers: [], clients: [], quotaBytes: null },
      ...{ timeMachine: false, recycleSeconds: defaultRecycleSeconds, ...(isHome && { isHome }) },
    });
    shareEntry.put(document, share);
    const policy = { target: `share:${name}`, fs: share.fs, keep: defaultKeep, notBefore: Date.now() };
    policyEntry.put(document, policy, targetId({ kind: "share", name }));
  }
  return entries;
}
