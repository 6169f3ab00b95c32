// What the SMB gateway grants to its clients: sessions, leases, rights, versions, deleted files, names and transfers.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import {
  DifferentialTrial,
  nfsAccess,
  smbAccess,
  untilServed,
} from "#test/lab/support/differential/trial.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { sambaPython } from "#test/lab/support/samba-python.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("the clients of the SMB gateway", () => {
  let lab: Lab;
  let smb: SmbClient;
  let server: string;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(3));
  /** A file, its tags and its resource fork. */
  const streams = ["", ":tags", ":AFP_Resource"];

  /** Runs Python with Samba's client library, which never reconnects by itself. */
  function python(script: string): Promise<string> {
    const passwords = { alice: passwordOf("alice"), carol: passwordOf("carol") };
    const input = `
import subprocess, sys
sys.path.insert(0, ${JSON.stringify(join(import.meta.dirname, "../lab/support/differential"))})
from smb_client import SmbClient
def connect(user, share, **options):
    return SmbClient(dict(server="${server}", share=share, user=user, password=${JSON.stringify(passwords)}[user]), False, **options)
${script}`;
    return lab.run("n1", [sambaPython(), "-Bu", "-"], { ...minutes(2), input });
  }

  beforeAll(async () => {
    lab = await Lab.up("smb-clients", { nodes: 1 });
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
    await sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
    await addUser(lab, "n1", "alice");
    await sh(`microceph share create photos --user alice --recycle-bin 7d --no-vip
      microceph enable nfs --cluster-id shares --v4-min-version 0
      microceph share create media --user alice --recycle-bin 7d --smb --nfs --nfs-client '*' --writer both`);
  });
  afterAll(() => lab?.down());

  it("ends only a user's own session when the password changes, and when the user is removed", async () => {
    await addUser(lab, "n1", "carol");
    // No change of a share closes a connection to IPC$.
    const output = await python(`
clients = {"alice": connect("alice", "photos")}
for verb in ("set-password", "remove"):
    clients["carol"] = connect("carol", "IPC$")
    subprocess.run(["microceph", "user", verb, "carol"], input=${JSON.stringify(passwordOf("carol"))}.encode(), check=True)
    for user, client in clients.items():
        try:
            client._call("echo")
            print(user, "is connected")
        except OSError:
            print(user, "is disconnected")`);
    expect(output.trim().split("\n")).toEqual([
      "Changed the password of carol.",
      expect.stringContaining("All connections of carol have ended."),
      "alice is connected",
      "carol is disconnected",
      "Removed the user carol.",
      "alice is connected",
      "carol is disconnected",
    ]);
  });

  it("grants no lease on a directory, and leases on files only where NFS does not write", async () => {
    const torture = async (share: string, name: string): Promise<string> => {
      const command = [
        "smbtorture",
        `//${server}/${share}`,
        "--configfile=/dev/null",
        "--user=alice",
        "--basedir=/run",
      ];
      const environment = ["env", `PASSWD=${passwordOf("alice")}`, "LANG=C.UTF-8"];
      const { stdout, stderr } = await lab.exec("n1", [...environment, ...command, name], minutes(1));
      return stdout + stderr;
    };
    const noLease = /oplock_level got 0x0 - should be 0xff/;
    expect.soft(await torture("photos", "smb2.lease.request")).toMatch(/^success: /m);
    expect.soft(await torture("media", "smb2.lease.request")).toMatch(noLease);
    for (const share of ["photos", "media"])
      expect.soft(await torture(share, "smb2.dirlease.seteof"), share).toMatch(noLease);
  });

  it("shows previous versions in a folder whose stored name has a colon, also after its deletion", async () => {
    const folder = "Tax\ufe55 2025";
    const file = `${folder}/paid\ufe56`;
    await smb.run("alice", "media", `mkdir "${folder}"`);
    for (const stream of streams) await smb.write("alice", "media", file + stream, `first${stream}`);
    await sh("microceph snapshot create media");
    for (const stream of streams) await smb.write("alice", "media", file + stream, "second");
    // In every folder, Samba's modules for CephFS read the tags from the current file.
    for (const stream of ["", ":AFP_Resource"])
      expect
        .soft(await smb.previousVersions("alice", "media", file + stream, file))
        .toContain(`first${stream}`);
    await smb.run("alice", "media", `rename "${file}" "${file}2"; rm "${file}2"; rmdir "${folder}"`);
    expect(await smb.previousVersions("alice", "media", file, "/")).toContain("first");
  });

  it("behaves like a local directory in a share that NFS writes, also with streams", async () => {
    using trial = new DifferentialTrial(smbAccess(lab, "n1", server, "media", "alice"), 4, "random");
    await trial.compare(200);
  });

  it.each(["photos", "media"])(
    "keeps the tags and the resource fork of each version in the bin of %s",
    async (share) => {
      const folder = "Notes\ufe55 old";
      const [file, bin] = [`${folder}/note`, `MicroCeph Recycle Bin/${folder}`];
      await smb.run("alice", share, `mkdir "${folder}"`);
      // The first version loses its tags when it is overwritten, and has no fork.
      for (const [version, written] of [[":tags", ""], streams, streams].entries()) {
        for (const stream of written) await smb.write("alice", share, file + stream, version + stream);
        await smb.run("alice", share, `rm "${file}"`);
      }
      await smb.run("alice", share, `rmdir "${folder}"`);
      expect
        .soft((await smb.try("alice", share, `allinfo "${bin}/note"`)).match(/^stream: .*/gm))
        .toEqual(["stream: [::$DATA], 1 bytes"]);
      const copies: string[] = [];
      for (const copy of await smb.copiesOf("alice", share, bin, "note"))
        copies.push((await Promise.all(streams.map((one) => smb.read("alice", share, copy + one)))).join());
      expect(copies.sort()).toEqual(["1,1:tags,1:AFP_Resource", "2,2:tags,2:AFP_Resource"]);
    },
  );

  it("opens an NFS client's file with full access", async () => {
    await untilServed(lab, nfsAccess(lab, "n1", server, "media"));
    const listing = await sh(
      `nfs-cp /etc/hostname 'nfs://${server}/media/by-nfs?version=4'; nfs-ls 'nfs://${server}/media?version=4'`,
    );
    expect(listing).toMatch(/^-rw-.*by-nfs$/m);
    const script =
      'client = connect("alice", "media"); print(client.read(client._create("by-nfs", 0x1F01FF), 0, 2).decode())';
    expect(await python(script)).toBe("n1\n");
  });

  it("has several writes at the OSDs, survives a client that vanishes meanwhile, and returns its buffers", async () => {
    const client = await smb.connect("alice", "photos");
    await sh("head -c 100000001 /dev/urandom >/run/large");
    await client("put /run/large large");
    await client("get large /run/copy");
    await sh("cmp /run/large /run/copy");
    const largest = "pgrep smbd | xargs -I% grep -s RssAnon /proc/%/status | sort -nk2";
    const memoryKib = async (): Promise<number> => Number(/(\d+) kB\n$/.exec(await sh(largest))?.[1]);
    await expect.poll(memoryKib, { timeout: 30_000, interval: 1000 }).toBeLessThan(16 * 1024);

    // While the OSD is stopped, a gateway that waited for each write would not answer the echoes.
    const output = await python(`
import os, signal, threading
client = connect("alice", "photos", multi_threaded=True)
file = client.open("large", True)
client.write(file, 0, b"first")
osd = int(subprocess.check_output(["pgrep", "-x", "ceph-osd"]))
os.kill(osd, signal.SIGSTOP)
try:
    writers = [threading.Thread(target=client.write, args=(file, at, b"x")) for at in range(4)]
    for writer in writers:
        writer.start()
    client.connection.settimeout(10_000)
    for _ in range(100):
        client._call("echo")
    print(sum(writer.is_alive() for writer in writers), "unacknowledged")
finally:
    subprocess.Popen(["sh", "-c", f"sleep 1; kill -CONT {osd}"])
    os._exit(0)`);
    expect(output).toBe("4 unacknowledged\n");
    await client("get large /run/copy");
    await sh("cmp -i 5 /run/large /run/copy; rm /run/large /run/copy");
    expect(await sh(`cat ${nodeStateDir}/logs/smb*.log`)).not.toMatch(/PANIC|INTERNAL ERROR/);
  });

  it("keeps a modification time that a client has set before overlapping writes", async () => {
    const output = await python(`
import os, struct
from concurrent.futures import ThreadPoolExecutor
client = connect("alice", "photos", multi_threaded=True)
file = client.open("dated", True)
client._call("sfileinfo", file, 1, 4, struct.pack("<4Q2I", 0, 0, 132223104000000000, 0, 0, 0))
with ThreadPoolExecutor(8) as threads:
    list(threads.map(lambda block: client.write(file, block * 4096, bytes(4096)), range(200)))
client.close(file)
print(*struct.unpack_from("<16xQ", client._call("qfileinfo", client.open("dated", False), 4)))
# With threads, the library hangs when Python ends.
os._exit(0)`);
    expect(output).toBe("132223104000000000\n");
  });

  describe("never creates a second spelling of a name", () => {
    beforeAll(async () => {
      // Ceph splits every large directory, and then no longer counts each change of it.
      await sh("ceph config set mds mds_bal_split_size 60; mount -t tmpfs mnt /mnt");
      await untilServed(lab, nfsAccess(lab, "n1", server, "media"));
    });

    it.each([
      ["race", "photos"],
      ["replacement", "photos"],
      ["second_connection", "photos"],
      ["own_changes", "media"],
      ["nfs_writer", "media"],
      ["imported", "media"],
      ["metadata_failover", "photos"],
    ])("in the case %s, in %s", async (name, share) => {
      const place = JSON.stringify({ server, share, user: "alice", password: passwordOf("alice") });
      const script = join(import.meta.dirname, "../lab/support/differential/spellings.py");
      const { exitCode, stderr } = await lab.exec(
        "n1",
        [sambaPython(), "-B", script, place, name],
        minutes(3),
      );
      expect(exitCode, stderr).toBe(0);
    });
  });
});
