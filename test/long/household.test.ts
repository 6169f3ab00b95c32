// What a household needs to move in: imports, the repair of files, two writing protocols, groups, home folders and the
// recycle bin. Every result is read through the gateways. test/package/move-in.test.ts adds the loss of power.
import { resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { ImportResult } from "#features/lifecycle/share-import/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import {
  DifferentialTrial,
  nfsAccess,
  readTree,
  smbAccess,
  untilServed,
} from "#test/lab/support/differential/trial.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { awkwardNames, namesThatSmbLacks, oldFilesScript, oldTime } from "#test/lab/support/old-nas.ts";
import { startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

rootSuite("a household that moves in", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let server: string;
  /** The directory of the old NAS's share `old`. */
  let old: string;

  const microceph = (line: string): Promise<string> => host.sh(`microceph ${line}`);
  const refusal = (line: string): Promise<string> => host.refusal(`microceph ${line}`);
  const add = (user: string, options = ""): Promise<string> =>
    lab.run("n1", ["sh", "-c", `microceph user add ${user} ${options}`], {
      ...minutes(3),
      input: passwordOf(user),
    });
  const checksums = (directory: string): Promise<string> =>
    host.sh(`cd '${directory}'; sha256sum video.bin sparse.img`);
  const nfs = (share: string, file: string, uid = 0): string =>
    `"nfs://${server}/${share}/${file}?version=4&uid=${uid}&gid=${uid}"`;
  const untilNfs = (script: string): Promise<unknown> =>
    lab.waitFor(script, async () => `${await host.sh(script)}.`, minutes(2));

  /** Downloads a folder of the share `photos`, and compares it with the old NAS's files. */
  async function expectArrived(folder: string, names: typeof awkwardNames): Promise<void> {
    await host.sh("rm -rf /mnt/read; mkdir /mnt/read");
    await smb.run("alice", "photos", `lcd /mnt/read; cd ${folder}; recurse; prompt; mget *`);
    const listing = await host.sh(
      "cd /mnt/read; find . -type f ! -name 'Import report*' ! -name '._*' -printf '%P\\0'",
    );
    expect(listing.split("\0").filter(Boolean).sort()).toEqual(
      [...names.map(([, name]) => name), "sparse.img", "video.bin"].sort(),
    );
    for (const [source, name] of names)
      expect(await lab.run("n1", ["cat", `/mnt/read/${name}`])).toBe(name.endsWith("empty") ? "" : source);
    expect(await checksums("/mnt/read")).toBe(await checksums(old));
    for (const path of ["video.bin", "private", "empty folder"])
      expect(await smb.try("alice", "photos", `allinfo "${folder}/${path}"`), path).toMatch(
        /write_time: +Fri Feb 13 .*2009/,
      );
  }

  beforeAll(async () => {
    lab = await Lab.up("household", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
    await host.sh("microceph cluster bootstrap; microceph disk add loop,4G,1; mount -t tmpfs mnt /mnt");
    await addUser(lab, "n1", "alice");
    await microceph("share create photos --user alice --no-vip --recycle-bin none");
    await microceph("enable nfs --cluster-id shares --v4-min-version 0");
    old = `${await startPlainSamba(lab, { name: "old", host: "n1", port: 4450 }, ["old"])}/old`;
    await host.sh(`cd ${old}; ${oldFilesScript(awkwardNames)}`);
    await lab.run("n1", ["sh", "-c", "cat >/mnt/password"], { input: passwordOf("alice") });
  });
  afterAll(() => lab?.down());

  describe("an import", () => {
    const fromSmb = (options = ""): string =>
      `share import photos smb://alice@${server}:4450/old --password-file /mnt/password --to smb ${options}`;
    const allNames = [...awkwardNames, ...namesThatSmbLacks];

    it("shows its plan and changes nothing without consent", async () => {
      const output = await host.sh(`! microceph ${fromSmb()} 2>&1`);
      expect(output).toMatch(/Copy 10 files.*Change 2 names.*#recycle.*private.*CONSENT_NEEDED/s);
      expect(await smb.run("alice", "photos", "ls")).not.toContain("smb");
    });

    it("names a wrong password, a missing share or folder and an empty directory", async () => {
      await host.sh("echo wrong >/mnt/wrong; mkdir /mnt/unmounted");
      expect(await refusal(fromSmb("--password-file /mnt/wrong"))).toMatch(
        /does not accept the user.*IMPORT_SOURCE_FAILED/is,
      );
      expect(await refusal(fromSmb().replace("/old", "/none"))).toContain("no share with this name");
      expect(await refusal(fromSmb("--path none"))).toContain("no such folder");
      expect(await refusal("share import photos /mnt/unmounted")).toContain("contains no files");
    });

    it("copies from an SMB server, with times, resource forks and Finder information", async () => {
      const onOldNas = smb.command("alice", "old").concat("--port=4450", "-c");
      await lab.run("n1", [...onOldNas, 'put - "Report.txt:AFP_Resource"'], { input: "a resource fork" });
      await host.sh(
        `cd ${old}; { printf 'AFP\\0\\0\\0\\1\\0\\0\\0\\0\\0\\200\\0\\0\\0TEXTttxt'; head -c 36 /dev/zero; } >/mnt/info`,
      );
      await lab.run("n1", [...onOldNas, 'put /mnt/info "video.bin:AFP_AfpInfo"']);
      // With Samba's default, the old NAS hides the file that holds the fork.
      await host.sh(`cd ${old}; touch -d '${oldTime}' video.bin; sed -i /veto_appledouble/d ../../smb.conf`);
      const before = await host.sh(`find ${old} -printf '%p %T@ %C@ %s\\n'`);
      expect(await microceph(fromSmb("--yes"))).toContain("Imported 10 files");
      await expectArrived("smb", awkwardNames);
      expect(await smb.read("alice", "photos", "smb/Report.txt:AFP_Resource")).toBe("a resource fork");
      expect(await smb.read("alice", "photos", "smb/video.bin:AFP_AfpInfo")).toContain("TEXTttxt");
      expect(await host.sh("cat /mnt/read/Import*")).toContain(
        "renamed: report.txt is now smb/report (2).txt",
      );
      expect(await host.sh(`find ${old} -printf '%p %T@ %C@ %s\\n'`)).toBe(before);
      expect(await host.sh("ceph config-key ls")).not.toContain("imports");
    });

    it("does not succeed if the SMB server hides real names", async () => {
      await host.sh(
        `mkdir ${old}/films; cd ${old}/films; echo film >'Film: Part 2.mkv'; echo x >'what?.txt'`,
      );
      try {
        const output = await host.sh(`! microceph ${fromSmb("--path films --to scrambled --yes")} 2>&1`);
        expect(output).toMatch(
          /FFO4Y2~O.MKV \(it is copied, but the server seems to hide its real name.*do not erase the source/s,
        );
        expect(await smb.read("alice", "photos", "scrambled/FFO4Y2~O.MKV")).toBe("film\n");
        await smb.run("alice", "photos", "lcd /mnt; cd scrambled; prompt; mget Import*");
        expect(await host.sh("cat /mnt/Import*")).toContain("the server refuses to open it");
      } finally {
        await host.sh(`rm -r ${old}/films`);
      }
    });

    // Holes answer at once, which made one in about ten such transfers hang in libcephfs.
    it("serves the imported sparse file every time", async () => {
      await smb.run("alice", "photos", "get smb/sparse.img /mnt/sparse; ".repeat(100));
      await host.sh(`cmp /mnt/sparse ${old}/sparse.img`);
    });

    it("copies only the changes the second time, and overwrites nobody's work", async () => {
      expect(await microceph(fromSmb("--quick"))).toContain("nothing to copy");
      await host.sh(
        `cd ${old}; for file in Report.txt private/diary.txt added both; do echo newer >$file; done`,
      );
      await smb.write("alice", "photos", "smb/private/diary.txt", "edited in the share");
      await smb.write("alice", "photos", "smb/both", "other!");
      await smb.write("alice", "photos", "smb/video.bin", "only changed here");
      expect(await refusal(fromSmb("--yes --quick"))).toMatch(
        /lacks 2 items.*Imported 2 files.*IMPORT_INCOMPLETE/s,
      );
      const texts = [];
      for (const file of ["Report.txt", "added", "private/diary.txt", "both", "video.bin"])
        texts.push(await smb.read("alice", "photos", `smb/${file}`));
      expect(texts).toEqual(["newer\n", "newer\n", "edited in the share", "other!", "only changed here"]);
      const replaced = /Replaced by import [-\d]+ [.\d]+/.exec(await smb.run("alice", "photos", "ls"))?.[0];
      expect(await smb.read("alice", "photos", `${replaced}/smb/Report.txt`)).toBe("Report.txt");
      await host.sh(`cd ${old}; touch -r added /mnt/time; echo other >added; touch -r /mnt/time added`);
      await refusal(fromSmb("--yes"));
      expect(await smb.read("alice", "photos", "smb/added")).toBe("other\n");
      await host.sh(`cd ${old}; rm added both; ${oldFilesScript(allNames)}; ln -s /etc link; mkfifo pipe`);
    });

    it("copies from a directory, and lists links and special files", async () => {
      const { outcome } = await host.json<ImportResult>(`share import photos ${old} --to directory --yes`);
      await expectArrived("directory", allNames);
      expect(outcome?.examples.map(({ path }) => path).sort()).toEqual(["#recycle", "link", "pipe"]);
      expect(await smb.read("alice", "photos", "directory/Report.txt:AFP_Resource")).toBe("a resource fork");
      expect(await smb.read("alice", "photos", "directory/video.bin:AFP_AfpInfo")).toContain("TEXTttxt");
    });

    it("copies by SSH, and refuses a server whose key has changed", async () => {
      const startServer = `ssh-keygen -q -t ed25519 -N '' -f host
        /usr/sbin/sshd -f /dev/null -h $PWD/host -p 2222 -o PidFile=$PWD/pid -o StrictModes=no \\
          -o AuthorizedKeysFile=$PWD/key.pub -o 'Subsystem sftp internal-sftp'
        until ss -Hltn 'sport = :2222' | grep -q .; do sleep 0.1; done`;
      await host.sh(
        `mkdir -p /mnt/ssh /run/sshd; cd /mnt/ssh; ssh-keygen -q -t ed25519 -N '' -f key; ${startServer}`,
      );
      const command = `share import photos ssh://root@${server}:2222${old} --ssh-key-file /mnt/ssh/key --to ssh --yes`;
      const { outcome } = await host.json<ImportResult>(command);
      await expectArrived("ssh", allNames);
      expect(outcome?.examples.map(({ path }) => path).sort()).toEqual(["#recycle", "link", "pipe"]);
      await host.sh(
        `cd /mnt/ssh; kill $(cat pid); while [ -e pid ]; do sleep 0.1; done; rm host*; ${startServer}`,
      );
      expect(await refusal(command)).toMatch(/key mismatch.*delete the file/s);
    });

    it("copies a folder of a disk without writing to the disk, also a name that is not UTF-8", async () => {
      const [device] = await lab.disk("n1", "100M");
      await host.sh(`mkdir -p /mnt/tree/Photos/.AppleDouble; cd /mnt/tree/Photos; echo latin >"$(printf 'caf\\351')"
        echo app >app; cp ${old}/._Report.txt .AppleDouble/app; echo other >../other; mkfs.ext4 -q -d /mnt/tree ${device}`);
      const before = await host.sh(`sha256sum ${device}`);
      // A lab host has no device nodes for the loop device that keeps the disk read-only.
      await host.sh(`[ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237
        added=$(for n in $(seq 0 63); do [ -e /dev/loop$n ] || { mknod /dev/loop$n b 7 $n; echo /dev/loop$n; }; done)
        trap 'rm $added' EXIT; microceph share import photos ${device} --path Photos --to disk --yes`);
      expect(await smb.read("alice", "photos", "disk/café")).toBe("latin\n");
      expect(await smb.read("alice", "photos", "disk/app:AFP_Resource")).toBe("a resource fork");
      expect(await smb.run("alice", "photos", "ls disk/*")).not.toContain("other");
      expect(await host.sh(`sha256sum ${device}`)).toBe(before);
      await host.sh(`mount ${device} /mnt/unmounted`);
      expect(await refusal(`share import photos ${device}`)).toContain("is in use");
    });

    it("refuses what does not fit into the quota or the cluster", async () => {
      await host.sh("mkdir /mnt/large; truncate -s 50G /mnt/large/file");
      expect(await refusal("share import photos /mnt/large --yes")).toMatch(/needs 50.*IMPORT_REFUSED/s);
      expect(await microceph("share set photos --quota 1M")).toContain("clients cannot store anything more");
      expect(await refusal(`share import photos ${old} --to again --yes`)).toContain("its quota is 1");
      await microceph("share set photos --quota none");
    });

    it("can be cancelled, and continues after microcephd was killed", async () => {
      await host.sh("mkdir /mnt/many; cd /mnt/many; seq 4000 | split -l 1 -a 3");
      const start = async (): Promise<Job> => {
        await host.sh("microceph share import photos /mnt/many --to many --yes >/dev/null 2>&1 &");
        const isCopying = ({ state, step }: Job): boolean =>
          state === "running" && /^imported [1-9]/.test(step);
        return lab.waitFor("the import to copy", async () => (await host.jobs()).find(isCopying), minutes(1));
      };
      await microceph(`jobs cancel ${(await start()).id}`).catch(() => undefined);
      expect(await host.ended("share.import")).toMatchObject({ error: { code: "CANCELLED" } });
      expect(await smb.run("alice", "photos", "ls")).not.toContain(".microceph");
      await start();
      await lab.kill("n1", "daemon");
      await lab.start("n1");
      expect(await host.ended("share.import")).toMatchObject({ state: "success" });
      expect(
        await host.inFiles(
          "photos",
          "ls -A | grep -c microceph || :; cat many/* | cksum; cd /; umount /run/cephfs",
        ),
      ).toBe(`0\n${await host.sh("seq 4000 | cksum")}`);
    });
  });

  it("repairs files that were copied in by hand", async () => {
    await host.inFiles(
      "photos",
      `mkdir hand; cp -a ${old}/private ${old}/Film* hand; cd /; umount /run/cephfs`,
    );
    expect(await smb.try("alice", "photos", "get hand/private/diary.txt /dev/null")).toContain(
      "ACCESS_DENIED",
    );
    expect(await refusal("share repair photos")).toContain("CONSENT_NEEDED");
    expect(await microceph("share repair photos --yes")).toMatch(/mode of 7, and renamed 1\./);
    expect(await smb.read("alice", "photos", "hand/private/diary.txt")).toBe("private/diary.txt");
    expect(await smb.read("alice", "photos", "hand/Film\uf022 Part 2\uf025.mkv")).toBe("Film: Part 2?.mkv");
    await smb.run("alice", "photos", "deltree hand");
    expect(await microceph("share repair photos --yes")).toContain("No file needed a repair.");
  });

  describe("a share for SMB and NFS", () => {
    it("keeps the owners of NFS clients, and shows their names readably by SMB", async () => {
      await microceph("share create media --smb --nfs --nfs-client '*' --writer nfs --squash none");
      await untilServed(lab, nfsAccess(lab, "n1", server, "media"));
      await host.sh(
        `echo film >/mnt/film; nfs-cp /mnt/film ${nfs("media", "Film: Part 2.mkv", 1234)}; nfs-cp /mnt/film ${nfs("media", "by-root")}`,
      );
      expect(await host.sh(`nfs-ls ${nfs("media", "")} | awk '{print $3}' | sort | xargs`)).toBe("0 1234\n");
      expect(await smb.run("alice", "media", "ls")).toContain("Film\ufe55 Part 2.mkv");
    });

    it("lets both protocols change each other's files after the writer was changed", async () => {
      expect(await refusal("share set media --writer both")).toContain("CONSENT_NEEDED");
      expect(await microceph("share set media --writer both --yes")).toContain("each other's locks");
      await smb.write("alice", "media", "Film\ufe55 Part 2.mkv", "cut by SMB");
      await smb.write("alice", "media", "from-smb", "first");
      await untilNfs(
        `nfs-cp /mnt/film ${nfs("media", "from-nfs-$$", 77)}; nfs-ls ${nfs("media", "")} | grep -q "60600.*from-nfs-$$"`,
      );
      expect(await host.sh(`nfs-cat ${nfs("media", "Film: Part 2.mkv", 77)}`)).toBe("cut by SMB");
      await smb.run("alice", "media", "rm by-root; rm from-nfs-*");
    });

    it.each(["smb", "nfs"])(
      "behaves like a local directory by %s, and the other protocol sees the same files",
      async (protocol) => {
        const sides = [smbAccess(lab, "n1", server, "media", "alice"), nfsAccess(lab, "n1", server, "media")];
        const [one, other] = protocol === "smb" ? sides : sides.toReversed();
        if (one === undefined || other === undefined) expect.unreachable();
        // NFS would show resource forks as files.
        using trial = new DifferentialTrial({ ...one, abilities: [] }, 4, protocol);
        expect(await trial.compare(200)).toEqual(await readTree(other, protocol));
        trial.continueThrough({ ...other, abilities: [] });
        expect(await trial.compare(200)).toEqual(await readTree(one, protocol));
      },
    );

    it("becomes read-only by NFS again, and keeps its names readable", async () => {
      await microceph("share set media --writer smb --yes");
      await untilNfs(`nfs-cp /mnt/film ${nfs("media", "late-$$")} 2>&1 | grep ROFS`);
      expect(await smb.read("alice", "media", "Film\uf022 Part 2.mkv")).toBe("cut by SMB");
      await microceph("share set media --writer nfs");
      await untilNfs(`nfs-cp /mnt/film ${nfs("media", "smb/again-$$", 77)}`);
      expect(await smb.try("alice", "media", "mkdir new")).toContain("ACCESS_DENIED");
    });
  });

  describe("groups and home folders", () => {
    it("gives a new person a private folder and their group's shares in one step", async () => {
      await microceph("user set alice --group family");
      expect(await refusal("share create common --user @famly")).toContain("there is no group famly");
      await microceph("share create common --user @family");
      expect(await microceph("share home-folders true")).toContain(
        "The home folder of alice is the share alice.",
      );
      expect(await add("bob", "--group family")).toContain("Home folder: the share bob");
      await smb.write("bob", "bob", "secret", "mine");
      await smb.write("bob", "common", "list", "milk");
      expect(await smb.read("alice", "common", "list")).toBe("milk");
      expect(await smb.try("alice", "bob", "ls")).toContain("ACCESS_DENIED");
    });

    it("gives a new person nothing of a removed person with the same name", async () => {
      await microceph("user remove bob");
      const added = await add("bob");
      expect(added).toContain("the share bob-2");
      expect(added).not.toContain("share set bob ");
      for (const share of ["bob", "common"])
        expect(await smb.try("bob", share, "ls")).toMatch(/NT_STATUS_(ACCESS|BAD_NET)/);
      await host.sh("microceph user remove bob; microceph share remove bob");
      expect(await add("bob")).toContain("the share bob-3");
      expect(await microceph("share list --removed --format csv")).toMatch(/^bob,shares,/);
    });

    it("does not pretend to remove a user whom a group admits", async () => {
      await microceph("share set common --read-only alice");
      expect(await refusal("share set common --remove-user alice")).toContain("member of the group family");
      expect(await smb.try("alice", "common", "mkdir new")).toContain("ACCESS_DENIED");
      await microceph("share set common --user @family --remove-user alice");
      await smb.run("alice", "common", "mkdir new");
    });

    it("gives a home folder to a user who is created with a share", async () => {
      const share = {
        name: "tools",
        new_user: { name: "erin", password: passwordOf("erin") },
        users: ["erin"],
      };
      await lab.api("n1", "POST", "/1.0/shares", share);
      await lab.waitFor("erin's home folder", () => smb.run("erin", "erin", "ls"), minutes(2));
    });

    it("leaves a disabled SMB gateway off when a user is added", async () => {
      await microceph("disable smb");
      expect(await add("dave")).toContain("Home folder: the share dave");
      expect(await smb.try("dave", "dave", "ls")).toContain("CONNECTION_REFUSED");
      await microceph("enable smb");
      await smb.write("dave", "dave", "note", "mine");
    });

    it("admits nobody through an empty group", async () => {
      await microceph("user set alice --remove-group family");
      for (const user of ["alice", "bob"])
        expect(await smb.try(user, "common", "ls")).toContain("NT_STATUS_BAD_NETWORK_NAME");
    });
  });

  describe("the recycle bin", () => {
    const bin = "MicroCeph Recycle Bin";

    /** The contents of the numbered copies of a name in a folder of the bin, in alphabetical order. */
    async function copiesOf(folder: string, name: string): Promise<string[]> {
      const copies = await smb.copiesOf("alice", "alice", `${bin}${folder}`, name);
      return (await Promise.all(copies.map((path) => smb.read("alice", "alice", path)))).sort();
    }

    it("catches deleted files with their folders and resource forks, also two with one name", async () => {
      await smb.run("alice", "alice", "mkdir a; mkdir a/b");
      for (const text of ["first", "second"]) {
        await smb.write("alice", "alice", "a/b/note", text);
        await smb.write("alice", "alice", "a/b/note:AFP_Resource", `fork of ${text}`);
        await smb.run("alice", "alice", "rm a/b/note");
      }
      await smb.run("alice", "alice", "deltree a");
      expect(await smb.read("alice", "alice", `${bin}/a/b/note`)).toBe("first");
      expect(await smb.read("alice", "alice", `${bin}/a/b/note:AFP_Resource`)).toBe("fork of first");
      expect(await copiesOf("/a/b", "note")).toEqual(["second"]);
    });

    it("catches a file although the bin has a folder with its name, or a file with its folder's name", async () => {
      const discard = async (path: string, text: string): Promise<void> => {
        await smb.write("alice", "alice", path, text);
        await smb.run("alice", "alice", `rm ${path}`);
      };
      await discard("draft", "first");
      await smb.run("alice", "alice", "mkdir draft");
      await discard("draft/chapter", "second");
      await smb.run("alice", "alice", "rmdir draft");
      await discard("draft", "third");
      expect(await smb.read("alice", "alice", `${bin}/draft/chapter`)).toBe("second");
      expect(await copiesOf("", "draft")).toEqual(["first", "third"]);
    });

    it("catches every version of a file whose name is too long for the prefix of a copy", async () => {
      const name = (characters: number): string => `${"語".repeat(characters)}.text`;
      for (const text of ["first", "second", "third"]) {
        await smb.write("alice", "alice", name(82), text);
        await smb.run("alice", "alice", `rm ${name(82)}`);
      }
      expect(await smb.read("alice", "alice", `${bin}/${name(82)}`)).toBe("first");
      expect(await copiesOf("", name(75))).toEqual(["second", "third"]);
    });

    it("shows its size, and is emptied only after a confirmation", async () => {
      await microceph("share set alice --recycle-bin 90s --yes");
      await expect
        .poll(() => microceph("capacity"), { timeout: 60_000, interval: 2000 })
        .toContain("recycle bins of the shares hold");
      expect(await refusal("share empty-bin alice")).toContain("DATA_LOSS_UNCONFIRMED");
      await microceph("share empty-bin alice --yes-i-really-mean-it");
      expect(await smb.run("alice", "alice", `ls "${bin}/*"`)).not.toMatch(/^ +a /m);
    });

    it.each(["expire", "empty"])(
      "keeps the files and folders that arrive after the cutoff (%s)",
      async (action) => {
        const program = resolve(import.meta.dirname, "../lab/support/late_arrivals.py");
        expect(await host.sh(`python3 -B ${program} ${action}`)).toBe("changed late returned stayed\n");
      },
    );

    it("counts a file's time from its deletion, and leaves other files alone", async () => {
      await microceph("share set photos --recycle-bin 1m --yes");
      await smb.run("alice", "photos", `rm directory/video.bin; rename disk "${bin}/dragged"`);
      const deletedAt = performance.now();
      const listing = (): Promise<string> =>
        smb.try("alice", "photos", `ls "${bin}/directory/video.bin"; ls "${bin}/dragged/app"`);
      await expect.poll(listing, { timeout: 180_000, interval: 3000 }).toContain("NT_STATUS_");
      expect(performance.now() - deletedAt).toBeGreaterThan(55_000);
      await expectArrived("ssh", [...awkwardNames, ...namesThatSmbLacks]);
    });
  });

  it("does the same in the web page, where people also change their own password", async () => {
    await using web = await WebPage.open(lab, "n1");
    await web.go("Share users");
    await web.button("New user").click();
    const password = passwordOf("carol");
    await web.fill({
      "User name": "carol",
      Password: password,
      "Repeat the password": password,
      Groups: "family",
    });
    await web.submit();
    await web.closeDialog();
    await web.sees("carol, common", web.row("carol"));
    await web.inspect("users-with-groups");
    await web.go("Shares");
    await web.choose("media", "Edit");
    await web.dialog.getByLabel("Who may change files").selectOption("both");
    await web.dialog.getByLabel("Recycle bin").check();
    await web.submit();
    await web.choose("common", "Import files");
    await web.fill({
      Address: `smb://${server}:4450/old/private`,
      "User on the server": "alice",
      Password: passwordOf("alice"),
    });
    await web.inspect("import");
    await web.submit();
    await web.sees("Copy 2 files", web.dialog);
    await web.submit();
    await web.sees("Imported 2 files", web.dialog);
    await web.closeDialog();
    await web.choose("media", "Empty recycle bin");
    await web.confirm("empty bin");
    await web.choose("media", "Repair files");
    await web.submit();
    await web.sees("bob", web.card("Files of removed shares"));
    await web.inspect("shares-of-a-household");
    expect(await microceph("share show media")).toMatch(
      /Protocols: +SMB, NFS\n.*keeps deleted files for 1 week/s,
    );

    await web.page.evaluate("localStorage.clear()");
    await web.page.goto(web.page.url().replace("https:", "http:"));
    await web.button("Change your password for shares").click();
    const change = async (current: string): Promise<void> => {
      await web.fill({
        "User name": "Carol",
        "Current password": current,
        Password: "a new password",
        "Repeat the password": "a new password",
      });
      await web.button("Change password").click();
    };
    await change("a guess");
    await web.sees("the current password is wrong");
    await change(password);
    await web.sees("Your password has been changed.");
    expect(await smb.try("carol", "common", "get diary.txt -", "a new password")).toContain(
      "private/diary.txt",
    );
    expect(web.faults).toEqual([]);
  });

  it("keeps all of this in a backup", async () => {
    await host.attachDisk("1G");
    const settings = async () => [
      await microceph("user list --format csv"),
      // A restore starts the recycle bin's grace period again.
      (await microceph("share show media")).replace(/^(Used|Directory).*|, and holds.*|^From .* UTC/gm, ""),
    ];
    const before = await settings();
    await microceph("backup target add usb /mnt/usb/backup");
    await host.useCheapKey("/mnt/usb/backup");
    await microceph("backup run");
    await host.sh(`microceph user remove carol; microceph share remove media --delete-files --yes-i-really-mean-it
      microceph backup restore media`);
    expect(await microceph("backup restore user:carol")).toContain("microceph share set carol --user carol");
    await microceph("share set carol --user carol");
    await expect.poll(settings, { timeout: 90_000, interval: 2000 }).toEqual(before);
    expect(await smb.try("carol", "common", "ls", "a new password")).toContain("diary.txt");
  });

  it("does not open a restored share to a later user with the name of its former user", async () => {
    await microceph("user remove dave");
    await add("dave");
    await microceph("share remove dave --delete-files --yes-i-really-mean-it");
    expect(await microceph("backup restore share:dave")).toContain("`microceph share set dave --user dave`");
    expect(await smb.try("dave", "dave", "ls")).toMatch(/ACCESS_DENIED|BAD_NETWORK_NAME/);
    await microceph("share set dave --user dave");
    expect(await smb.read("dave", "dave", "note")).toBe("mine");
  });
});
