// Finds lost files in real repositories. Local directories stand for the file system `docs`.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { hostOf, useRepository } from "#features/protection/backup/access.ts";
import { restoredText } from "#features/protection/backup/backup-text.ts";
import { type Entry, readCatalog } from "#features/protection/backup/catalog.ts";
import { versionsText } from "#features/protection/backup/finding/find-command.ts";
import { searchJob } from "#features/protection/backup/finding/search-job.ts";
import type { Repository } from "#features/protection/backup/restic/repository.ts";
import { restoreBackup } from "#features/protection/backup/restoring/restore-backup.ts";
import { restoreFiles } from "#features/protection/backup/restoring/restore-files.ts";
import { withoutLongPathFolder } from "#features/protection/backup/saving/long-paths.ts";
import { makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { saveDirectory } from "#features/protection/backup/saving/save-directory.ts";
import { withoutFileNames } from "#features/protection/backup/saving/unreadable-files.ts";
import * as fileSources from "#features/protection/backup/sources/file-sources.ts";
import * as identity from "#features/protection/backup/sources/identity.ts";
import { isInstalled } from "#process/is-installed.ts";
import { recordRestic } from "./record-restic.ts";
import { first as passphrase, twoDisks } from "./two-disks.ts";

async function household() {
  const disks = await twoDisks();
  const { base, url, work, world } = disks;
  const tools = { ...work, memory: null, remember() {} };
  const files = join(base, "files");
  const shell = (script: string): string =>
    execFileSync("sh", ["-ec", `mkdir -p files out; ${script}`], { cwd: base, encoding: "utf8" });
  const use = <T>(act: (repository: Repository) => Promise<T>): Promise<T> =>
    useRepository(work, { location: { kind: "directory", url }, secrets: { passphrase } }, act);
  vi.spyOn(identity, "presentId").mockResolvedValue("present");
  vi.spyOn(fileSources, "restoreFileSystem").mockImplementation(async ({ name }, restoring) => {
    const target = { kind: "fs", name } as const;
    const destination = {
      cwd: join(base, "out"),
      mayCopy: true,
      target,
      naming: "exact",
      writable: {},
    } as const;
    return { to: `fs:${name}/${await restoreFiles(restoring, destination)}` };
  });

  /** Changes the files on the next day, and backs them up. Returns the backup's ID. */
  async function day(
    script: string,
    { sourceId = "present", name = "docs", host = hostOf(work.cluster) } = {},
  ) {
    world.now += 86_400_000;
    shell(`cd files; ${script}`);
    const directory = { cwd: files, directory: files, root: "/files", arguments: ["../files"] };
    const save: Parameters<typeof identity.withIdentity>[1]["save"] = (saving) =>
      saveDirectory(saving, { ...directory, excluded: [], shares: null });
    const sources = [{ source: `fs:${name}`, sourceId, definition: { kind: "fs", name }, save } as const];
    const { id } = await use((repository) =>
      makeBackup({
        ...{ repository, host, clusterName: "home", keep: "30d", resumed: null, dueSince: null },
        ...{ layout: "single", stageBytes: 2 ** 30, signal: work.signal },
        inventory: async () => ({ sources, users: [], s3Users: [], failures: [] }),
        now: () => world.now,
        remember() {},
        onCatalog() {},
        report() {},
        async confirm() {},
      }),
    );
    return id;
  }
  return {
    ...{ ...disks, day, shell, use },
    restore: (path: string, id?: string) =>
      use((repository) =>
        restoreBackup(repository, { id, sources: ["fs:docs"], path }, hostOf(work.cluster), tools, {
          passphrase,
        }),
      ),
    find: (text: string) => searchJob.run(work.daemon, { text, source: "fs:docs", from: "usb" }, tools),
  };
}

describe.skipIf(!isInstalled("restic"))("a lost file in the backups", { timeout: 180_000 }, () => {
  afterEach(() => {
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });

  it("is searched in all backups by one run of restic, which reads identical trees once", async () => {
    const { base, day, find } = await household();
    for (const script of ["echo 1 >100%s.txt", "true", "echo 22 >100%s.txt", "true", "rm ./*"])
      await day(script);
    const commands = recordRestic(base);
    expect((await find("100%s")).versions.map(({ path, bytes }) => [path, bytes])).toEqual([
      ["100%s.txt", 3],
      ["100%s.txt", 2],
    ]);
    const listings = commands().filter((line) => / (?:ls|find) /.test(line));
    expect(listings.map((line) => line.match(/--snapshot=/g)?.length)).toEqual([3]);
  });

  it("comes from the newest copy that has it, also from before a renaming, and overwrites nothing", async () => {
    const { day, shell, restore } = await household();
    await day("echo draft >wedding.jpg", { name: "former" });
    await day("echo final >wedding.jpg", { name: "former" });
    const newest = await day("rm wedding.jpg; echo new >other");
    shell("echo mine >out/wedding.jpg");
    expect(restoredText(await restore("wedding.jpg"))).toMatch(
      /^Restored from the backup \w+ of 2026-03-03 12:00 UTC:\n {2}fs:docs to fs:docs\/restored-20260303-1200 .*\nThe later backups in this repository do not contain wedding.jpg.\n$/,
    );
    expect(shell("cat out/wedding.jpg out/restored-*/wedding.jpg")).toBe("mine\nfinal\n");
    expect(await restore("other")).toMatchObject({ id: newest, omissions: [] });
    await expect(restore("wedding.jpg", newest)).rejects.toMatchObject({
      hint: expect.stringContaining("leave out --backup"),
    });
  });

  it("never comes from an earlier source with the same name, which only the search shows", async () => {
    const { a, day, shell, restore, find } = await household();
    await day("echo foreign >wedding.jpg", { sourceId: "deleted" });
    await day("rm wedding.jpg; touch other");
    await expect(restore("wedding.jpg")).rejects.toMatchObject({
      hint: expect.stringMatching(
        `^The backup disk ${a} was not searched.*microceph find wedding.jpg fs:docs`,
      ),
    });
    expect(shell("ls out")).toBe("");
    const [version] = (await find("wedding")).versions;
    expect(version?.copy?.former).toBe(true);
    await restore("wedding.jpg", version?.copy?.id);
    expect(shell("cat out/*/wedding.jpg")).toBe("foreign\n");
  });

  it("is listed once for each version, also from a lost cluster, together with the absent disk", async () => {
    const { a, day, find } = await household();
    const lost = await day("echo one >-plan; touch -d @1000000000 ./-plan", {
      host: "lost",
      sourceId: "old",
    });
    await day("echo second >-plan; touch -d @1100000000 ./-plan");
    const own = await day("touch other");
    await day("rm ./-plan");
    const found = await find("PLAN");
    expect(versionsText(found)).toBe(
      `fs:docs/-plan (7 B, changed 2004-11-09 11:33 UTC)
  In the backup of 2026-03-04 12:00 UTC on usb:
  microceph backup restore fs:docs --from usb --backup ${own} --path ./-plan

fs:docs/-plan (4 B, changed 2001-09-09 01:46 UTC)
  In the backup of 2026-03-02 12:00 UTC on usb, from a deleted or excluded source, or from another cluster:
  microceph backup restore fs:docs --from usb --backup ${lost} --path ./-plan

`,
    );
    expect(found.unsearched).toEqual([expect.stringMatching(`disk ${a} of usb .* not connected`)]);
  });

  it("comes back with its folder if its name is not UTF-8", async () => {
    const { day, find, restore, shell } = await household();
    await day(`mkdir old; echo mine | tee "$(printf 'old/caf\\351.txt')" "$(printf 'caf\\351.doc')"`);
    const text = versionsText(await find("caf"));
    expect(text).toMatch(/doc .*\n.*\n.* --backup \w+ --as NAME\n/);
    const [, id, path = ""] = /--backup (\w+) --path (.*)/.exec(text) ?? [];
    await restore(path, id);
    expect(shell("cat out/*/old/caf*.txt")).toBe("mine\n");
  });

  it("comes back with all that was stored beside paths that are too long, whose folder is named", async () => {
    const { base, day, shell, use } = await household();
    // The paths have about 4,096 bytes. More of them are too long than a backup may list.
    const create = `import os
for name in ["Deep Földer"] + ["語" * 64] * 20: os.mkdir(name); os.chdir(name)
for name in ["f" * length for length in range(150, 230)] + [f"{one:0250}" for one in range(1100)]: open(name, "w").write("x")`;
    const id = await day(`echo mine >Other; python3 -c '${create}'`);
    const catalog = await use((repository) => readCatalog(repository, id));
    const [{ error = "" } = {}] = withoutFileNames(catalog, id);
    expect(error).toMatch(
      /^all other files are saved, but some paths in the folder "Deep Földer" .* shorten/,
    );
    expect(withoutLongPathFolder(error)).not.toContain("Földer");
    const stored = (await use((repository) => repository.read(["ls", catalog.entries[0]?.snapshot ?? ""])))
      .split("\n")
      .flatMap((line) => /"path":"\/files\/([^"]*)"/.exec(line)?.[1] ?? []);
    const deepest = stored.reduce((a, b) => (b.length > a.length ? b : a));
    const restored = async (path?: string): Promise<string[]> => {
      shell("rm -rf out; mkdir out; touch out/present");
      const restoring = { entry: catalog.entries[0] as Entry, path, copyName: "copy", resumed: {} };
      const target = { kind: "fs", name: "docs" } as const;
      await use((repository) =>
        restoreFiles(
          { ...restoring, repository, remember() {}, announce() {}, onMessage() {} },
          { cwd: join(base, "out"), mayCopy: true, target, naming: "exact", writable: {} },
        ),
      );
      return shell("find out/copy -mindepth 1 ! -empty -printf '%P\\n'").trim().split("\n").sort();
    };
    try {
      expect(await restored()).toEqual(stored.toSorted());
      expect(await restored("Deep Földer")).toEqual(stored.filter((one) => one !== "Other").sort());
      expect(await restored(deepest)).toEqual(stored.filter((one) => `${deepest}/`.startsWith(`${one}/`)));
    } finally {
      // Node cannot remove such paths.
      shell("rm -rf files out");
    }
  });

  it("is found in any case and with any accents, and by the name of its folder", async () => {
    const { day, find } = await household();
    const names = [
      "Caf\u00e9.txt",
      "cafe\u0301.doc",
      "._Caf\u00e9.txt",
      "Stra\u00dfe",
      "why\uf025",
      "a[1]",
      "Łódź Søren",
    ];
    await day(`mkdir 2019 2020; touch 2019/beach.jpg 2020/beach.jpg '${names.join("' '")}'`);
    const expected = {
      "CAF\u00c9": [names[0], names[1]],
      "cafe\u0301": [names[0], names[1]],
      "cafe*.txt": [names[0]],
      STRASSE: [names[3]],
      "why?": [names[4]],
      "[1]": ["a[1]"],
      "lodz soren": ["Łódź Søren"],
      "beach 2019": ["2019/beach.jpg"],
      "2020": ["2020"],
      files: [],
    };
    for (const [text, paths] of Object.entries(expected))
      expect((await find(text)).versions.map(({ path }) => path).sort(), text).toEqual(paths.sort());
  });

  it("says that the list is incomplete after too many matches, and after a copy that cannot be read", async () => {
    const { day, find, shell } = await household();
    await day("touch wedding.jpg $(seq -f %g.txt 150)");
    const many = await find("txt");
    expect([many.versions.length, many.unsearched.at(-1)]).toEqual([100, expect.stringContaining("stopped")]);
    const earlier = shell("find b/data -type f");
    await day("touch wedding.png");
    const script = `export RESTIC_PASSWORD='${passphrase}' RESTIC_REPOSITORY=b
      restic --no-cache find --show-pack-id --tree $(restic --no-cache snapshots --json --tag fs:docs | grep -oP '"tree":"\\K\\w+' | tail -n 1)`;
    const pack = /belongs to pack (\w+)/.exec(shell(script))?.[1] ?? "";
    expect(earlier).not.toContain(pack);
    shell(`rm -r backup/cache; find b/data -name ${pack} -delete`);
    const { versions, unsearched } = await find("wedding");
    expect(versions.map(({ path }) => path)).toEqual(["wedding.jpg"]);
    expect(unsearched.join()).toMatch(/copy of fs:docs from 2026-03-03 .* could not be searched/);
  });
});
