import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, describe, expect, it, vi } from "vitest";
import { readSecrets } from "#features/protection/backup/access.ts";
import { checkNewPassphrase, testPassphrase } from "#features/protection/backup/targets/passphrase.ts";
import { targetNamed } from "#features/protection/backup/targets/stored-targets.ts";
import { addTarget } from "#features/protection/backup/targets/targets.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph } from "../../../cli/run-in-process.ts";
import { first, twoDisks } from "./two-disks.ts";

const typed = "Grüße aus Köln 2026";
const decomposed = typed.normalize("NFD");
const windows = Buffer.from(`${typed}\r\n`, "latin1");
const utf16 = (text: string): Buffer => Buffer.from(`${text}\r\n`, "utf16le");

/** Runs `backup target add` with a passphrase file, on a repository that has the key `existing`, or on none. */
async function add(contents: string | Buffer, existing?: string) {
  const { base, work, opens } = await twoDisks();
  const [url, file] = [join(base, "other"), join(base, "passphrase")];
  if (existing !== undefined) await createCheapRepository(url, existing);
  await writeFile(file, contents);
  await using api = await runServer();
  Object.assign(api.operations, {
    addBackupTarget: (request: Parameters<typeof addTarget>[0]) => addTarget(request, work),
  });
  const args = ["backup", "target", "add", "other", url, "--passphrase-file", file];
  const { code, stderr } = await microceph(api.stateDir, args);
  return {
    ...{ code, url, work, stderr: stderr.replace(/\s+/g, " ") },
    opens: (passphrase: string) => opens("other", passphrase),
    stored: async () => (await readSecrets(work, targetNamed(work.cluster, "other").id)).passphrase,
  };
}

afterEach(() => void vi.restoreAllMocks());

it("composes the accents of a new passphrase", () => {
  expect(checkNewPassphrase(decomposed)).toBe(typed);
});

describe.skipIf(!isInstalled("restic"))(
  "the forms of a passphrase, with restic",
  { timeout: 120_000 },
  () => {
    // Every version passes the stored passphrase to restic unchanged, so that passphrase must be the key itself.
    it.for<[string, string | Buffer, string]>([
      ["decomposed accents", decomposed, decomposed],
      [
        "composed accents, for a decomposed key that is just long enough",
        "äöüäöü",
        "äöüäöü".normalize("NFD"),
      ],
      ["decomposed accents, for a composed key", decomposed, typed],
      ["UTF-16 without a mark", utf16(typed), typed],
      [
        "big-endian UTF-16 with the byte of a line end",
        utf16("Kočka a pes 2026").swap16(),
        "Kočka a pes 2026",
      ],
      ["Windows-1252, which was misread", windows, windows.toString().trim()],
      ["Windows-1252, for a typed key", windows, typed],
    ])("opens an existing repository from a file with %s", async ([, contents, key]) => {
      const added = await add(contents, key);
      expect(added).toMatchObject({ code: 0, stderr: "" });
      expect(await added.stored()).toBe(key);
    });

    it.for([utf16(typed), windows])(
      "creates no repository from a file that is misread: %#",
      async (contents) => {
        const { stderr, url } = await add(contents);
        expect(stderr).toContain("not valid UTF-8");
        expect(existsSync(join(url, "config"))).toBe(false);
      },
    );

    it("creates a repository that restic opens with the typed passphrase", async () => {
      const { stderr, opens, stored, work } = await add(decomposed);
      expect(stderr).toContain("restic alone accepts only the composed form");
      expect([await stored(), await opens(typed)]).toEqual([typed, true]);
      expect(await testPassphrase(work, "other", decomposed)).toEqual([]);
    });

    it("keeps a decomposed key that the owner has already set with restic", async () => {
      const { base, b, work, setPassphrase } = await twoDisks();
      await execa("restic", ["-r", join(base, "b"), "--no-cache", "key", "passwd"], {
        env: { RESTIC_PASSWORD: first },
        input: decomposed,
      });
      await setPassphrase(typed);
      expect((await readSecrets(work, b)).passphrase).toBe(decomposed);
    });
  },
);
