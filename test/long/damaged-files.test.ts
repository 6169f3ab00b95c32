// A single node with every service boots with damaged files, so no other member can help it. The tests run in order.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { generateIdentity, loadOrCreateIdentity } from "#mesh/identity/node-identity.ts";
import { nodeSigner } from "#node/node-signature.ts";
import { keyOf } from "#state/document/entries.ts";
import { encodeFacts } from "#state/document/signed-facts.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { StoppedMember, stateDirOf } from "#test/lab/support/stopped-member.ts";
import { damageFile, damages, type FileKind, fileKinds, stateFiles } from "#test/support/state-files.ts";

const text = "what must not be lost";
const slowly = { ...minutes(3), everyMs: 2000 };

rootSuite("damaged files in the state directory", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let vip: string;
  let device: string;

  const files = (...repairs: FileKind["repair"][]): ReturnType<typeof stateFiles> =>
    stateFiles(lab.hosts.node("n1").files.state).filter(
      ({ kind }) => repairs.length === 0 || repairs.some((repair) => repair === kind?.repair),
    );
  const contentOf = ({ path }: { path: string }): string => readFileSync(path, "latin1");

  const untilCopied = (): Promise<true> =>
    lab.waitFor(
      "a spare copy of every file that needs one",
      async (note) => {
        const copies = new Set(files("spare").map(contentOf));
        const missing = files("copied").filter((file) => !copies.has(contentOf(file)));
        note(missing.map(({ name }) => name));
        return missing.length === 0;
      },
      minutes(1),
    );

  beforeAll(async () => {
    lab = await Lab.up("damaged-files", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    smb = new SmbClient(lab, "n1", vip);
    device = await host.attachDisk("80M");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3");
    await addUser(lab, "n1", "alice");
    await Promise.all([
      host.sh(`
        microceph share create photos; microceph enable nfs --cluster-id share
        microceph backup target add usb /mnt/usb/backup; microceph backup target set --every off --verify-every off`),
      host.sh(`
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=n1 -keyout /run/key -out /run/certificate
        microceph enable rgw --port 8080 --ssl-port 8443 --ssl-certificate /run/certificate --ssl-private-key /run/key`),
    ]);
    await host.sh(`microceph enable ingress --vip ${vip}/24 --target n1; microceph ui`);
    await host.useCheapKey("/mnt/usb/backup");
    await lab.waitFor("the share", () => smb.write("alice", "photos", "note", text).then(() => true), slowly);
    await host.sh("microceph backup run");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    const script =
      "cd /var/lib/microceph; tail -n 6 supervisors/*/log supervisors/*/status; microceph status";
    const { stdout } = await lab.exec("n1", ["sh", "-c", script], minutes(1));
    process.stderr.write(`${stdout.replaceAll("\0", "")}${lab.logs(40)}\n`);
  });
  afterAll(() => lab?.down());

  it("has only files of the listed kinds, and files of every kind", () => {
    const all = files();
    expect(all.filter(({ kind }) => kind === undefined).map(({ name }) => name)).toEqual([]);
    const absent = fileKinds.filter((one) => !one.isOptional && !all.some(({ kind }) => kind === one));
    expect(absent.map(({ name }) => name)).toEqual([]);
  });

  it("writes damaged spare copies again", async () => {
    await untilCopied();
    await lab.kill("n1", "daemon");
    for (const [at, { path }] of files("spare").entries()) damageFile(path, damages[at % 3] ?? "emptied");
    await lab.start("n1");
    await untilCopied();
  });

  const keyPath = (): string => join(stateDirOf(lab, "n1"), "node.key");

  async function expectStartAs(id: string): Promise<void> {
    await lab.start("n1");
    expect((await lab.mesh("n1")).self.id).toBe(id);
    await lab.waitFor("a quorum", async () => (await lab.mesh("n1")).lease.quorum === "ok", minutes(1));
  }

  it.each(["deleted", "replaced"])("keeps its identity after node.key was %s", async (fault) => {
    const { id } = (await lab.mesh("n1")).self;
    await lab.kill("n1", "daemon");
    rmSync(keyPath());
    if (fault === "replaced") await loadOrCreateIdentity(stateDirOf(lab, "n1"));
    await expectStartAs(id);
  });

  it("does not start without any copy of node.key, and starts when the file is put back", async () => {
    const { id } = (await lab.mesh("n1")).self;
    const key = readFileSync(keyPath());
    await lab.kill("n1", "daemon");
    for (const { name, path } of files()) if (name.startsWith("node.key")) rmSync(path);
    const { exitCode, stderr } = await lab.exec(
      "n1",
      ["timeout", "20", "microcephd", "--state-dir", "/var/lib/microceph"],
      minutes(1),
    );
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/member n1.*node\.key.*put it back/s)]);
    writeFileSync(keyPath(), key);
    await expectStartAs(id);
  });

  it("lists no disks of the identity that an earlier version created after the loss of node.key", async () => {
    await lab.kill("n1", "daemon");
    const [member, stranger] = await Promise.all([StoppedMember.open(lab, "n1"), generateIdentity()]);
    const { document, self } = member;
    const facts = document.view().nodes[self];
    if (facts === undefined) throw new Error("n1 has published no facts");
    const value = encodeFacts(
      document.cluster,
      stranger.peerId,
      { ...facts, name: "former" },
      nodeSigner(stranger),
    );
    document.replica.change([{ key: keyOf.node(stranger.peerId), value }]);
    expect(document.view().nodes[stranger.peerId]?.disks).toContainEqual(
      expect.objectContaining({ path: device }),
    );
    member.close();
    await expectStartAs(self);
    const list = await lab.run("n1", ["microceph", "disk", "list"]);
    expect(list).toContain(device);
    expect(list).not.toContain("former");
  });

  it.each(damages)("serves everything after a boot with all other small files %s", async (damage) => {
    const { id } = (await lab.mesh("n1")).self;
    const units = files().filter(({ name }) => name.endsWith("/spec.json")).length;
    await lab.kill("n1", "all");
    for (const { path } of files("copied", "derived")) damageFile(path, damage);
    await lab.start("n1");
    expect((await lab.mesh("n1")).self.id).toBe(id);

    await lab.waitFor(
      "every daemon to run, and no incident",
      async (note) => {
        const running = files().filter(
          (file) => file.name.endsWith("/status") && contentOf(file).includes('"running"'),
        );
        const { health, incidents = [] } = await lab.cephStatus("n1");
        note([running.map(({ name }) => name), health?.checks, incidents.map(({ title }) => title)]);
        return running.length === units && health?.status === "HEALTH_OK" && incidents.length === 0;
      },
      slowly,
    );
    const clients = `
      curl -sSfk -m 10 https://${vip}/ https://127.0.0.1:8443/ https://${vip}:7445/
      bash -c ': </dev/tcp/127.0.0.1/2049'
      timeout 30 ceph orch ps`;
    await lab.waitFor("S3, NFS, the page and the manager's module", () => host.sh(clients), slowly);
    const read = (): Promise<string> => smb.try("alice", "photos", "get note -");
    await lab.waitFor("the share", async () => (await read()).includes(text), slowly);
    await host.sh(`mountpoint -q /mnt/usb || mount ${device} /mnt/usb; microceph backup run`);
  });
});
