// Who can reach shares and buckets, judged with real keys and clients.
// n1 and n3 form the cluster with the shares. n2 is their outside client, and a second cluster that serves S3.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ClientRow, Connection } from "#features/access/connect/contract.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configureClient, connect } from "#test/lab/support/connected-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { printedByCli, shownByPage, usePrinted } from "#test/lab/support/printed-s3-settings.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const outside = "n2";
const secret = "only for alice";
const patiently = { timeout: 90_000, interval: 500 };

rootSuite("access to shares and buckets", "a private list of trusted certificates", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let photos: ShareRow;
  let web: WebPage;
  const ip = { n1: "", n2: "", n3: "" };

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const refusal = async (line: string): Promise<string> =>
    (await cluster.cli("n1", ...line.split(" "))).stderr;
  const sh = (node: string, script: string): Promise<string> =>
    lab.run(node, ["env", "MICROCEPH_PASSPHRASE=a long passphrase", "sh", "-ec", script], minutes(3));
  const share = async (name: string): Promise<ShareRow> =>
    (await lab.get("n1", `/1.0/shares/${name}`)) as ShareRow;
  const smbFrom = (node: string): SmbClient => new SmbClient(lab, node, ip.n1);

  const useFile = async (client: Connection, ...where: string[]): Promise<string> => {
    const { conf } = await configureClient(cluster, outside, client);
    const script = join(checkout, "test/lab/support/read-with-key.py");
    return lab.run(outside, ["python3", script, conf, `connect-${client.name}`, ...where], minutes(2));
  };
  /** The ways in which a key reaches the file in the share photos. */
  const reach = async (client: Connection): Promise<string[]> => {
    const { options } = await configureClient(cluster, outside, client);
    const pool = `cephfs.${photos.fs}.data`;
    const object = (
      await sh(
        "n1",
        `for o in $(rados -p ${pool} ls); do rados -p ${pool} get $o - | grep -q '${secret}' && echo $o; done; true`,
      )
    ).trim();
    expect(object).toMatch(/^[0-9a-f.]+$/);
    const rados = (...args: string[]) =>
      lab.exec(outside, ["rados", ...options, "-p", pool, ...args], minutes(1));
    const ways = {
      directory: (await useFile(client, photos.fs, photos.path, "note")) !== "refused",
      read: (await rados("get", object, "-")).stdout === secret,
      write: (await rados("setxattr", object, "mark", "x")).exitCode === 0,
    };
    return Object.entries(ways).flatMap(([way, works]) => (works ? way : []));
  };
  const usesOwnFiles = async (client: Connection): Promise<void> => {
    const where = [client.fs ?? "", client.folder === null ? "/" : `/volumes/${client.folder}`, client.name];
    await useFile(client, ...where, "mine");
    expect(await useFile(client, ...where), client.name).toBe("mine");
  };

  beforeAll(async () => {
    lab = await Lab.up("access", { nodes: 2, admission: "approve" });
    cluster = new LabCluster(lab);
    await Promise.all(
      (["n1", "n2"] as const).map(async (node) => {
        ip[node] = (await lab.node(node)).ip;
        await sh(
          node,
          "microceph cluster bootstrap; microceph disk add loop,4G,1; microceph waitready --storage",
        );
      }),
    );
    await addUser(lab, "n1", "alice");
    await cluster.run("n2", "name", "set", "buckets");
  });
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("keeps a new share away from an earlier key, or refuses it if there is no second metadata server", async () => {
    const early = await connect(cluster, "n1", "linux", "early");
    expect(early).toMatchObject({ fs: "files", folder: null, mount: "/mnt/files" });
    expect(early.caps.mds).toBe("allow rw fsname=files");
    expect(await refusal("share create photos --no-vip")).toContain("[SHARE_EXPOSED]");

    await lab.add("n3", { admission: "approve" });
    ip.n3 = (await lab.node("n3")).ip;
    const token = (await run("cluster add n3")).trim();
    await cluster.run("n3", "cluster", "join", token);
    await cluster.formed(["n1", "n3"]);
    await run("enable smb --target n1");
    await run("share create photos --user alice --no-vip");
    photos = await share("photos");
    await smbFrom(outside).write("alice", "photos", "note", secret);
    expect(await reach(early)).toEqual([]);
    await usesOwnFiles(early);
    expect(await connect(cluster, "n1", "linux", "second")).toMatchObject({ fs: "files", folder: null });
    for (const name of ["early", "second"]) await run(`connect remove ${name} --force`);
    await run("fs remove files --yes-i-really-mean-it");
  });

  it.each([
    ["linux", "laptop"],
    ["linux", "tv", "--folder", "media"],
    ["proxmox", "pve"],
    ["kubernetes", "prod"],
  ])("keeps a later key away from the share: %s %s", async (...args) => {
    const client = await connect(cluster, "n1", ...args);
    expect(client.fs).toBe(photos.fs);
    expect(await reach(client)).toEqual([]);
    await usesOwnFiles(client);
  });

  it("lets ceph-csi work with such a key", async () => {
    const { conf } = await configureClient(
      cluster,
      outside,
      await connect(cluster, "n1", "kubernetes", "prod"),
    );
    const script = join(checkout, "test/lab/support/csi-operations.py");
    const scope = ["connect-prod", "kubernetes-prod", photos.fs, "kubernetes-prod", "images"];
    const result = await lab.json(outside, ["python3", script, conf, ...scope], minutes(5));
    expect(result).toEqual({ failed: {}, permitted: [] });
  });

  it("gives a key the shares only if --fs names their file system", async () => {
    const chosen = await connect(cluster, "n1", "linux", "admin", "--fs", photos.fs);
    expect(await reach(chosen)).toEqual(["directory", "read", "write"]);
    await run("connect remove admin --force");
    const incus = await connect(cluster, "n1", "incus", "lab", "--folder", "guests");
    expect(await reach(incus)).toEqual([]);
    await usesOwnFiles(incus);
    const clients = (await lab.get("n1", "/1.0/clients")) as ClientRow[];
    expect(clients.flatMap(({ reachable_shares }) => reachable_shares)).toEqual([]);
  });

  /** The hosts that can read the share's file, by protocol. */
  const readers = async (name: string): Promise<Record<"smb" | "nfs", string[]>> => {
    const found: Record<"smb" | "nfs", string[]> = { smb: [], nfs: [] };
    for (const node of ["n2", "n3"]) {
      if ((await smbFrom(node).try("alice", name, "get note -")).includes(secret)) found.smb.push(node);
      const { stdout } = await lab.exec(
        node,
        ["nfs-cat", `nfs://${ip.n1}/${name}/note?version=4`],
        minutes(2),
      );
      if (stdout === secret) found.nfs.push(node);
    }
    return found;
  };

  it("offers NFS to one server without locking SMB clients out", async () => {
    await run("enable nfs --cluster-id shares --target n1 --v4-min-version 0");
    await run(`share set photos --nfs true --client ${ip.n3}`);
    await expect.poll(() => readers("photos"), patiently).toEqual({ smb: ["n3"], nfs: ["n3"] });
    await run("share set photos --nfs false --client *");

    web = await WebPage.open(lab, "n1");
    await web.go("Shares");
    await web.choose("photos", "Edit");
    await web.dialog.getByRole("checkbox", { name: /^NFS/ }).check();
    await web.fill({ "Computers that may use NFS": ip.n3 });
    await web.inspect("share-nfs");
    await web.submit();
    await expect.poll(() => readers("photos"), patiently).toEqual({ smb: ["n2", "n3"], nfs: ["n3"] });
    await run(`share set photos --smb-client ${ip.n2}`);
    await expect.poll(() => readers("photos"), patiently).toEqual({ smb: ["n2"], nfs: ["n3"] });
  });

  it("connects a client, and narrows a key, on the page", async () => {
    const wide = await connect(cluster, "n1", "linux", "wide", "--fs", photos.fs);
    await web.go("Clients");
    await web.sees("Reaches shares", web.row("wide"));
    await web.choose("wide", "Keep away from shares");
    await web.submit();
    await web.closeDialog();
    expect(await reach(wide)).toEqual([]);
    await web.button("Connect a client").click();
    await web.fill({ Name: "desk" });
    await web.dialog.getByLabel("File system").selectOption(photos.fs);
    await web.submit();
    expect(await reach(await connect(cluster, "n1", "linux", "desk"))).toEqual([]);
  });

  const s3User = async (): Promise<S3User> => (await lab.get("n2", "/1.0/s3/users/app")) as S3User;
  const withKey = async (command: string): Promise<string> => {
    const [key] = (await s3User()).keys;
    return `echo '${key?.secret_key}' | ${command} --access-key ${key?.access_key}`;
  };

  it("serves restic, rclone, s3cmd and the AWS CLI with what the page and the CLI print, by HTTP and HTTPS", async () => {
    await web?.[Symbol.asyncDispose]();
    await cluster.run("n2", "enable", "rgw");
    web = await WebPage.open(lab, "n2");
    await web.go("Buckets");
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "plain", Owner: "app" });
    await web.submit();
    await usePrinted(lab, await shownByPage(web), "plain");
    await usePrinted(lab, await printedByCli(cluster, "n2"), "plain");

    await web.button("Turn on HTTPS").click();
    await web.submit();
    await sh(
      "n2",
      "microceph s3 bucket create secure --owner app; microceph s3 bucket remove restic-app --delete-objects --yes-i-really-mean-it",
    );
    expect((await s3User()).endpoints).toEqual([`https://${ip.n2}:443`]);
    await web.page.reload();
    await web.button("Show keys for secure").click();
    await usePrinted(lab, await shownByPage(web), "secure");
  });

  it("renews the certificate for a new virtual IP and a new authority", async () => {
    const vip = ip.n2.replace(/\d+$/, "200");
    await cluster.run("n2", "enable", "ingress", "--vip", vip);
    const isTrusted = async (): Promise<boolean> => {
      const input = await cluster.run("n2", "certificate", "authority");
      const urls = [vip, ip.n2, "buckets.local"].map((host) => `https://${host}/`).join(" ");
      const curl = `cat >/run/ca.crt; curl -fsS --fail-early --noproxy '*' --cacert /run/ca.crt --resolve buckets.local:443:${vip} ${urls}`;
      return (await lab.exec("n1", ["sh", "-c", curl], { input })).exitCode === 0;
    };
    await expect.poll(isTrusted, patiently).toBe(true);
    await cluster.run("n2", "certificate", "authority", "--replace");
    await expect.poll(isTrusted, patiently).toBe(true);
    await cluster.settled("n2");
    await expect.poll(async () => (await s3User()).endpoints[0], patiently).toBe(`https://${vip}:443`);
    await usePrinted(lab, await printedByCli(cluster, "n2"), "secure");
  });

  it("backs up to a bucket of another cluster by HTTP and HTTPS, with both client lists", async () => {
    await sh("n2", "microceph enable rgw --https; microceph s3 user key app || microceph s3 user add app");
    await sh("n2", "microceph s3 bucket create plain --owner app");
    const trust = `mount -t tmpfs certificates /etc/ssl/certs; mount -t tmpfs local /usr/local/share/ca-certificates
      echo '${await cluster.run("n2", "certificate", "authority")}' >/usr/local/share/ca-certificates/other.crt
      update-ca-certificates`;
    for (const node of ["n1", "n3"]) await sh(node, trust);
    for (const scheme of ["http", "https"]) {
      await sh(
        "n1",
        await withKey(`microceph backup target add ${scheme} s3:${scheme}://${ip.n2}/plain/${scheme}`),
      );
      await run(`backup target set ${scheme} --every off --exclude image:* --exclude fs:*`);
      await run(`backup run ${scheme}`);
      await run(`backup restore photos --from ${scheme} --as by-${scheme}`);
      await expect.poll(() => readers(`by-${scheme}`), patiently).toEqual({ smb: ["n2"], nfs: ["n3"] });
    }
  });
});
