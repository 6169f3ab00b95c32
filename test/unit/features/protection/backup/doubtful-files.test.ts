import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type Message, Repository } from "#features/protection/backup/restic/repository.ts";
import { saveDirectory } from "#features/protection/backup/saving/save-directory.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

describe.skipIf(!isInstalled("restic"))("a backup of files with doubtful times", { timeout: 120_000 }, () => {
  let base: string;
  let last: Message | undefined;

  const create = (script: string): void =>
    void execFileSync("sh", ["-ec", `mkdir files; cd files; ${script}`], { cwd: base });
  function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    const { signal } = new AbortController();
    return Repository.use(
      { location, secrets: { passphrase: "p" }, directory: join(base, "state"), signal },
      work,
    );
  }
  function onMessage(message: Message): void {
    if (message.message_type === "summary") last = message;
  }
  /** Returns the number of files that restic has read. */
  async function backUp(): Promise<number> {
    const cwd = join(base, "files");
    const options = ["--tag=share:a", "--tag=identity:1", last ? `--parent=${last.snapshot_id}` : "--force"];
    const stage = { after: "", bytes: 2 ** 30, storedBytes: null };
    await use((repository) =>
      saveDirectory(
        { repository, restic: repository.restic("backup", ...options), stage, onMessage },
        { cwd, directory: cwd, root: "/files", arguments: ["../files"], excluded: [], shares: null },
      ),
    );
    return Number(last?.files_new) + Number(last?.files_changed);
  }

  beforeEach(async () => {
    last = undefined;
    base = await mkdtemp(join(tmpdir(), "doubtful-files-"));
    await createCheapRepository(join(base, "repository"), "p");
  });
  afterEach(async () => {
    vi.useRealTimers();
    await rm(base, { recursive: true, force: true });
  });

  it("reads only those files again, and leaves no incomplete snapshot with the source's tags", async () => {
    create(`echo x | tee 'a [1] ' '**' "$(printf 'b\\344\\n$c')"; touch -d 2099-01-01 ./*; echo x >plain`);
    expect([await backUp(), await backUp()]).toEqual([4, 3]);
    expect((await use((one) => one.snapshots()))[1]?.tags).toEqual(["identity:parent-1"]);
  });

  it("reads a file once more after its date has passed", async () => {
    create("echo x >file");
    vi.setSystemTime(Date.now() - 3_600_000);
    await backUp();
    vi.useRealTimers();
    expect([await backUp(), await backUp()]).toEqual([1, 0]);
  });

  it("heals the snapshot of an earlier version", async () => {
    create("echo x | tee written imported; touch -d 2020-01-01 imported");
    await use((one) => one.run({ argv: one.restic("backup", "files") }, { cwd: base, onMessage }));
    expect([await backUp(), await backUp()]).toEqual([1, 0]);
  });

  it("reads the whole directory that has too many of them", async () => {
    create(
      "mkdir a b; seq 1100 | split -l 1 - a/; echo x >b/x; touch -d 2099-01-01 */*; echo x | tee a/plain b/plain",
    );
    expect([await backUp(), await backUp()]).toEqual([1103, 1102]);
  });
});
