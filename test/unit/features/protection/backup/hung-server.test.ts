// restic talks to OpenSSH's SFTP server through pipes. A script stands for ssh, whose connection stays healthy.
import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { isInstalled } from "#process/is-installed.ts";
import * as delays from "#process/policy-delays.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

const server = "/usr/lib/openssh/sftp-server";
const timeoutMs = 2000;

describe.skipIf(!isInstalled("restic") || !existsSync(server))("an SFTP server", { timeout: 90_000 }, () => {
  let base: string;

  /** @param link a shell command that passes the requests on to the server */
  async function backUp(link: string, ...source: string[]): Promise<number> {
    writeFileSync(join(base, "ssh"), `#!/bin/sh\n${link} | ${server}\n`, { mode: 0o755 });
    const location = { kind: "sftp", url: `sftp:zoe@nas.invalid:${base}/Zoë Backups` } as const;
    const options = { location, secrets: { passphrase: "p" }, directory: join(base, "state") };
    return Repository.use({ ...options, signal: AbortSignal.timeout(45_000) }, async (repository) => {
      await repository.run({ argv: repository.restic("backup", ...source) }, { cwd: base });
      return (await repository.snapshots()).length;
    });
  }

  beforeEach(async () => {
    base = mkdtempSync(join(tmpdir(), "hung-server-"));
    await createCheapRepository(join(base, "Zoë Backups"), "p");
    writeFileSync(join(base, "file"), randomBytes(600_000));
    vi.stubEnv("PATH", `${base}:${process.env.PATH}`);
    vi.spyOn(delays, "policyDelayMs").mockReturnValue(timeoutMs);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    rmSync(base, { recursive: true, force: true });
  });

  it("fails a backup with the cause if it stops answering in the middle of an upload", async () => {
    const hanging = "{ stdbuf -o0 head -c 200000; cat 3>&1 >/dev/null; }";
    await expect(backUp(hanging, "file")).rejects.toMatchObject({
      code: "BACKUP_TARGET_UNREACHABLE",
      message: expect.stringContaining("has not answered any request for a file for 2 seconds"),
      data: { fault: { kind: "hung" } },
    });
  });

  it("may take longer than the timeout for one file", async () => {
    const slow = `import os, time
while data := os.read(0, 4096): os.write(1, data); time.sleep(len(data) / 120_000)`;
    expect(await backUp(`python3 -c '${slow}'`, "file")).toBe(1);
  });

  it("may be idle while the source is slow", async () => {
    expect(await backUp("cat", "--stdin-from-command", "--", "sh", "-c", "sleep 5; echo late")).toBe(1);
  });
});
