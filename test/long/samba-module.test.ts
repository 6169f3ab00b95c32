// Our module for Samba, built with the sanitizers, and built with a layout that does not fit.
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

const sources = globSync(join(import.meta.dirname, "../../packaging/samba/*.[ch]"));

/** Installs the module that was built last when the gateway starts, as a new runtime would. */
const smbdWrapper = `#!/bin/sh
[ "$1" != --foreground ] || cp /run/module/microceph.so /run/module/vfs/
export ASAN_OPTIONS=detect_leaks=0:log_path=/run/reports/asan UBSAN_OPTIONS=log_path=/run/reports/ubsan
LD_PRELOAD="libasan.so.8 libubsan.so.1 libstdc++.so.6 $LD_PRELOAD" exec /run/module/smbd "$@"
`;

/** Each of these starts a transfer, which continues when a line is written to /run/gate. */
const transfers = {
  write: `{ head -c 9M /dev/zero; touch /run/started; cat /run/gate; head -c 64M /dev/zero; } |
    "$@" -c 'iosize 1048576; put - written'`,
  read: `"$@" --stderr -c 'iosize 1048576; get large -' | { head -c 1; touch /run/started; cat /run/gate; cat; }`,
};

labSuite("our module for Samba", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  const sh = (script: string, ...args: string[]): Promise<string> =>
    lab.run("n1", ["sh", "-ec", script, "sh", ...args], minutes(3));
  const until = (what: string, script: string): Promise<unknown> =>
    lab.waitFor(what, async () => (await lab.exec("n1", ["sh", "-c", script])).exitCode === 0, minutes(1));
  const takeReports = (): Promise<string> =>
    sh(
      `find /run/reports -type f -exec cat {} ';' -delete; cd ${nodeStateDir}; grep -hE "PANIC|runtime error" logs/smb.log supervisors/smb.n1/log || :`,
    );

  /** Builds the module for the gateway's next start, after replacing one text in its source. */
  async function build(change?: readonly [from: string, to: string]): Promise<void> {
    const texts = sources.map((path) => readFileSync(path, "utf8"));
    if (change) expect(texts.join()).toContain(change[0]);
    for (const [at, text] of texts.entries()) {
      const input = change ? text.replace(...change) : text;
      await lab.run("n1", ["tee", `/run/module/${basename(sources[at] ?? "")}`], { input });
    }
    await sh(
      "cd /run/module; gcc -g -O1 -fsanitize=address,undefined -fPIC -shared -nostdlib -o microceph.so vfs_microceph.c",
    );
  }

  /** Only stalled OSDs keep a thread busy until Samba has freed the thread's request. */
  async function endWhileStalled(transfer: string): Promise<void> {
    const client = ["sh", "-c", 'echo $$ >/run/client; exec "$@"', "sh", ...smb.command("alice", "photos")];
    await sh('rm -f /run/started; setsid sh -c "$@" >/dev/null 2>&1 &', transfer, "sh", ...client);
    await until("the transfer to start", "[ -e /run/started ]");
    await cluster.ceph("n1", "osd", "pause");
    const port = /:(\d+)\s/.exec(await sh("ss -Htnp 'dport = :445' | grep smbclient"))?.[1];
    const socket = `ss -HtnipO state established 'sport = :445 and dport = :${port}'`;
    const before = await sh(socket);
    const [received, pid] = [/bytes_received:\d+/.exec(before)?.[0], /pid=(\d+)/.exec(before)?.[1]];
    await sh("echo >/run/gate");
    await until(
      "the transfer to stall",
      `${socket} | grep -v '${received} ' | grep -E 'lastrcv:([3-9]|[0-9]{2,})[0-9]{3} '`,
    );
    // After a mere disconnect, Samba waits for its requests. It frees them at once when the gateway is stopped.
    await sh(`kill -KILL $(cat /run/client); kill -TERM ${pid}`);
    await until("smbd to leave its event loop", `! grep -q poll /proc/${pid}/wchan`);
    await cluster.ceph("n1", "osd", "unpause");
    await until("the connection's process to end", `[ ! -e /proc/${pid} ]`);
  }

  /** Returns the error of an update's trial, or null. */
  async function tryGateway(): Promise<string | null> {
    const { body } = await lab.api("n1", "POST", "/1.0/programs/trial", { type: "smb", id: "n1" });
    const { id } = (body as { metadata: { id: string } }).metadata;
    const ended = await lab.api("n1", "GET", `/1.0/jobs/${id}/wait?timeout=240`, undefined, 250_000);
    const { error } = (ended.body as { metadata: { error: unknown } }).metadata;
    return error === null ? null : JSON.stringify(error);
  }

  const isMismatchReported = async (): Promise<boolean> =>
    JSON.stringify(await lab.cephStatus("n1")).includes("SMB_MODULE_MISMATCH");

  beforeAll(async () => {
    lab = await Lab.up("smbmodule", { nodes: 1 });
    cluster = new LabCluster(lab);
    await sh("mkdir /run/module; mkdir -m 1777 /run/reports; mkfifo /run/gate");
    await lab.run("n1", ["tee", "/run/module/wrapper"], { input: smbdWrapper });
    await sh(`cd /run/module; cp -a /usr/sbin/smbd /usr/lib/*/samba/vfs .; chmod +x wrapper
      mount --bind wrapper /usr/sbin/smbd; mount --bind vfs /usr/lib/*/samba/vfs`);
    await build();
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos", "--no-vip");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await sh(`head -c 64M /dev/zero | "$@" -c 'put - large'`, ...smb.command("alice", "photos"));
  });
  afterEach(() => cluster.ceph("n1", "osd", "unpause"));
  afterAll(() => lab?.down());

  it("has no memory fault while clients create, list, rename, copy and delete files", async () => {
    const cases =
      "create.mkdir-dup create.multi dir.find rename.simple streams.io read.eof ioctl.copy_chunk_simple";
    const login = ["--configfile=/dev/null", "--user=alice", "--basedir=/run"];
    const line = [
      "smbtorture",
      "//127.0.0.1/photos",
      ...login,
      ...cases.split(" ").map((one) => `smb2.${one}`),
    ];
    const { stdout } = await lab.exec(
      "n1",
      ["env", "LANG=C.UTF-8", `PASSWD=${passwordOf("alice")}`, ...line],
      minutes(5),
    );
    expect(await takeReports()).toBe("");
    expect(stdout.match(/^success: /gm), stdout).toHaveLength(cases.split(" ").length);
    expect(await sh(`ls ${nodeStateDir}/data/smb/samba/lock`)).not.toContain("mismatch");
  });

  it.each(Object.entries(transfers))(
    "has no memory fault when a connection is ended during a stalled %s",
    async (_, transfer) => {
      await endWhileStalled(transfer);
      expect(await takeReports()).toBe("");
    },
  );

  it("uses freed memory in that case if it does not wait for its threads", async () => {
    await build(["while (sem_wait(&transfer->ended) != 0)", "while (0)"]);
    await cluster.run("n1", "restart", "smb");
    await endWhileStalled(transfers.write);
    expect(await takeReports()).toContain("heap-use-after-free");
  });

  it("fails an update's trial and is an incident if ceph_new's record differs, until a module that fits is installed", async () => {
    await build(["struct vfs_ceph_fh {", "struct vfs_ceph_fh { void *inserted;"]);
    expect(await isMismatchReported()).toBe(false);
    expect(await tryGateway()).toContain("does not work in the new version");
    await smb.run("alice", "photos", "ls");
    await lab.waitFor("the incident to open", isMismatchReported, minutes(2));

    await build();
    expect(await tryGateway()).toBeNull();
    await smb.run("alice", "photos", "ls");
    await lab.waitFor("the incident to close", async () => !(await isMismatchReported()), minutes(2));
  });
});
