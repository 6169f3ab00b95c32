import { afterEach, describe, expect, it, vi } from "vitest";
import { feature } from "#features/protection/backup/feature.ts";
import { disksIn } from "#features/protection/backup/targets/stored-targets.ts";
import type { Call } from "#node/call.ts";
import { isInstalled } from "#process/is-installed.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph, TestIo } from "../../../cli/run-in-process.ts";
import { first, twoDisks } from "./two-disks.ts";

const second = "second passphrase";

/** The real command and the real handlers, on a target with two disks. */
async function served(passphraseOfB: string) {
  const disks = await twoDisks(passphraseOfB);
  const api = await runServer();
  const call = disks.work as unknown as Call;
  Object.assign(api.operations, {
    removeBackupTarget: (request: never) => feature.handlers.removeBackupTarget(request, call),
    removeBackupDisk: (request: never) => feature.handlers.removeBackupDisk(request, call),
  });
  const remove = (options: string, io = new TestIo()) =>
    microceph(api.stateDir, `backup target remove usb ${options}`.trim(), io);
  const left = (): number[] => [disksIn(disks.cluster).length, disks.secrets.size];
  return { ...disks, remove, left, [Symbol.asyncDispose]: () => api[Symbol.asyncDispose]() };
}

const typing = (passphrase: string): TestIo =>
  Object.assign(new TestIo(), { isInteractive: true, answers: [passphrase] });

describe.skipIf(!isInstalled("restic"))("the removal of a backup target", { timeout: 120_000 }, () => {
  afterEach(() => void vi.restoreAllMocks());

  it("deletes the last stored passphrase only if the owner has it", async () => {
    await using usb = await served(first);
    expect((await usb.remove("")).stderr).toMatch(/DATA_LOSS_UNCONFIRMED.*--passphrase-file/s);
    expect((await usb.remove("", typing(second))).stderr).toMatch(/not the passphrase.*set-passphrase usb/s);
    expect(usb.left()).toEqual([2, 2]);
    // The other disk has the same passphrase.
    expect((await usb.remove(`--disk ${usb.a}`)).code).toBe(0);
    expect((await usb.remove("", new TestIo({ env: { MICROCEPH_PASSPHRASE: first } }))).code).toBe(0);
    expect(usb.left()).toEqual([0, 0]);
  });

  it("needs the passphrase of each disk, or the consent to lose its backups", async () => {
    await using usb = await served(second);
    expect((await usb.remove("", typing(second))).stderr).toContain(`remove usb --disk ${usb.a}`);
    expect((await usb.remove(`--disk ${usb.a}`, typing(second))).stderr).toContain("not the passphrase");
    expect(usb.left()).toEqual([2, 2]);
    expect((await usb.remove(`--disk ${usb.a}`, typing(first))).code).toBe(0);
    expect((await usb.remove("--yes-i-really-mean-it")).code).toBe(0);
    expect(usb.left()).toEqual([0, 0]);
  });
});
