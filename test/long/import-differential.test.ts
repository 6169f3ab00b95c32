// Two imports from a source that changes in between, compared through SMB. To try another seed: SHARE_SEED=N.
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import {
  DifferentialTrial,
  readTree,
  type ShareAccess,
  shareSeeds,
  smbAccess,
  type Tree,
} from "#test/lab/support/differential/trial.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { catalog, repository } from "#test/support/files-in-use.ts";

const lastPass = "--move-deleted";
const allArrived = /\nEvery file of the source is in the share, verified by checksum\.\n$/;
const tags = "com.apple.metadata\uf022_kMDItemUserTags";

/** The trial uses both forms of "café", and the one that arrives second gets a number. */
function unnumbered(tree: Tree, form?: "NFC"): string[] {
  return Object.entries(tree)
    .map(([path, entry]) =>
      `${form === undefined ? path : path.normalize(form)}: ${entry}`.replace(/(caf\u00e9) \(\d\)/, "$1"),
    )
    .sort();
}

rootSuite("an import, compared with its source", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let server: string;
  /** The directory of the old NAS's share `old`. */
  let old: string;
  let oldNas: ShareAccess;

  /** Returns all output, also of a failure. */
  const importFrom = (source: string, to: string, options = ""): Promise<string> =>
    host.sh(`microceph share import photos ${source} --to ${to} --yes ${options} 2>&1 || echo "exit $?"`);
  const bySmb = (folder: string, options = ""): Promise<string> =>
    importFrom(
      `smb://alice@${server}:4450/old/${folder}`,
      folder,
      `--password-file /mnt/password ${options}`,
    );
  const read = (path: string): Promise<string> => smb.read("alice", "photos", path);

  async function imported(folder: string): Promise<Tree> {
    const tree = await readTree(smbAccess(lab, "n1", server, "photos", "alice"), folder);
    return Object.fromEntries(Object.entries(tree).filter(([path]) => !path.startsWith("Import report")));
  }

  beforeAll(async () => {
    lab = await Lab.up("reimport", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
    await host.sh("microceph cluster bootstrap; microceph disk add loop,4G,1; mount -t tmpfs mnt /mnt");
    await addUser(lab, "n1", "alice");
    await host.sh(
      "microceph share create photos --user alice --no-vip --smb --nfs --nfs-client '*' --writer smb --recycle-bin 7d",
    );
    old = `${await startPlainSamba(lab, { name: "old", host: "n1", port: 4450 }, ["old"])}/old`;
    oldNas = smbAccess(lab, "n1", server, "old", "alice", 4450);
    await lab.run("n1", ["sh", "-c", "cat >/mnt/password"], { input: passwordOf("alice") });
  });
  afterAll(() => lab?.down());

  it("brings a database and a repository that were in use during the first pass, and a folder's tags", async () => {
    using work = mkdtempDisposableSync(join(tmpdir(), "import-"));
    const shell = (script: string): string =>
      execFileSync("sh", ["-ec", script], { cwd: work.path, encoding: "utf8" });
    const hostRoot = `/proc/${lab.hosts.node("n1").holder}/root`;
    const publish = `chmod -R a+rwX .; rm -rf ${hostRoot}${old}/used; cp -a . ${hostRoot}${old}/used`;
    shell(`mkdir album; ${catalog.open}; ${repository.open}; ${publish}`);
    expect.soft(await bySmb("used")).toContain("1 database may be in use");
    shell(`${catalog.close}; ${repository.close}; ${publish}`);
    await lab.run("n1", [...smb.command("alice", "old"), "--port=4450", "-c", `put - "used/album:${tags}"`], {
      input: "red",
    });
    expect.soft(await bySmb("used", lastPass)).toMatch(allArrived);
    expect.soft(await imported("used")).toEqual(await readTree(oldNas, "used"));
    await host.sh("mkdir /mnt/read");
    await smb.run("alice", "photos", "lcd /mnt/read; cd used; recurse; prompt; mget *");
    expect(shell(`cp -r ${hostRoot}/mnt/read read; cd read; ${catalog.check}; ${repository.check}`)).toBe(
      "500 ok\nmain second\n",
    );
    expect(await read(`used/album:${tags}`)).toBe("red");
  });

  it("lists a truncated copy and a document that was saved by renaming", async () => {
    await host.sh(`mkdir ${old}/office; cd ${old}/office; echo original | tee letter picture same`);
    await importFrom(`${old}/office`, "office");
    await smb.write("alice", "photos", "office/picture", "");
    await smb.write("alice", "photos", "office/new", "a longer letter");
    await smb.run("alice", "photos", "cd office; rename letter old; rename new letter; del old");
    expect(await importFrom(`${old}/office`, "office", lastPass)).toMatch(
      /letter \(changed in the share.*picture \(changed in the share.*version of 2 files.*verified by checksum\.\n$/s,
    );
    expect(await read("office/letter")).toBe("a longer letter");
  });

  it("keeps the files of two cards at one path, also while no card is mounted", async () => {
    await host.sh("mkdir -p /mnt/media/card; echo 1 >/mnt/media/notes");
    for (const card of ["one", "two"]) {
      await host.sh(`mount -t tmpfs card /mnt/media/card; echo ${card} >/mnt/media/card/IMG_0001.JPG`);
      expect.soft(await importFrom("/mnt/media", "cards", lastPass)).toContain("Every file of the source");
      await host.sh("umount /mnt/media/card");
    }
    expect
      .soft(await importFrom("/mnt/media", "cards", "--move-deleted"))
      .toContain("does not show 2 imported files");
    expect(await read("cards/card/IMG_0001.JPG")).toBe("one\n");
    expect(await read("cards/card/IMG_0001 (2).JPG")).toBe("two\n");
  });

  it("signs in with a credentials file, and with an SSH key in UTF-16", async () => {
    await host.sh(String.raw`mkdir -p ${old}/login /mnt/ssh /run/sshd; echo arrived >${old}/login/file; cd /mnt/ssh
      printf 'username=alice\r\npassword=%s\r\ndomain=WORKGROUP\r\n' "$(cat /mnt/password)" >credentials
      for name in host key; do ssh-keygen -q -t ed25519 -N '' -f $name; done
      sed 's/$/\r/' key | iconv -t UTF-16 >saved-key
      /usr/sbin/sshd -f /dev/null -h $PWD/host -p 2222 -o PidFile=$PWD/pid -o StrictModes=no \
        -o AuthorizedKeysFile=$PWD/key.pub -o 'Subsystem sftp internal-sftp'
      until ss -Hltn 'sport = :2222' | grep -q .; do sleep 0.1; done`);
    const bySsh = (key: string): Promise<string> =>
      importFrom(`ssh://root@${server}:2222${old}/login`, "ssh", `--ssh-key-file /mnt/ssh/${key}`);
    expect.soft(await bySsh("key.pub")).toContain("is a public key");
    expect.soft(await bySsh("saved-key")).toMatch(allArrived);
    expect
      .soft(await importFrom(`smb://${server}:4450/old/login`, "smb", "--password-file /mnt/ssh/credentials"))
      .toMatch(allArrived);
    expect([await read("ssh/file"), await read("smb/file")]).toEqual(["arrived\n", "arrived\n"]);
  });

  it.each(shareSeeds(4))(
    "equals a randomly changed source after a change of writer, with SHARE_SEED=%i",
    async (seed) => {
      using trial = new DifferentialTrial({ ...oldNas, abilities: ["streams"] }, seed);
      const [folder, source] = [trial.directory, `${old}/${trial.directory}`];
      // The trial must not see these files, so they are in its directory only during an import.
      const withFixed = async (options: string): Promise<string> => {
        await host.sh(`mv ${old}/fixed ${source}`);
        const output = await importFrom(source, folder, options);
        await host.sh(`mv ${source}/fixed ${old}`);
        return output;
      };
      const write = (text: string): string =>
        `cd ${old}/fixed; echo ${text} | tee 'Tax: 2025/a?' Mu\u0308nchen/e\u0301 future; touch -d 2090-01-01 future`;
      await trial.compare(200);
      await host.sh(
        `mkdir ${old}/fixed; cd ${old}/fixed; mkdir 'Tax: 2025' Mu\u0308nchen; echo 1 | tee recycled 'Tax: 2025/gone'; ${write("old")}`,
      );
      expect.soft(await withFixed("")).toMatch(allArrived);
      await smb.run("alice", "photos", `del ${folder}/fixed/recycled`);
      await host.sh(`microceph share set photos --writer both --yes; ${write("new")}; rm Tax*/gone`);
      await trial.compare(200);
      expect.soft(await withFixed(lastPass)).toMatch(allArrived);
      await host.sh(
        `cd ${old}/fixed; mv Tax*/a* 'Tax: 2025/a\uf025'; mv Tax* 'Tax\uf022 2025'; mv ${old}/fixed ${source}`,
      );
      const expected = unnumbered(await readTree(oldNas, folder), "NFC");
      const pathOf = (line: string): string => line.slice(0, line.indexOf(": "));
      // An import removes no stream that the source has deleted.
      const actual = unnumbered(await imported(folder)).filter(
        (line) => !pathOf(line).includes(":") || expected.map(pathOf).includes(pathOf(line)),
      );
      expect.soft(actual).toEqual(expected);
      expect(await read(`MicroCeph Recycle Bin/${folder}/fixed/recycled`)).toBe("1\n");
    },
  );
});
