import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { onTestFinished, vi } from "vitest";
import * as access from "#features/protection/backup/access.ts";
import * as backupDisk from "#features/protection/backup/disks/backup-disk.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import * as programs from "#features/protection/backup/restic/required-programs.ts";
import { passphraseJob } from "#features/protection/backup/targets/passphrase-job.ts";
import { DiskRotation } from "#features/protection/backup/targets/rotation.ts";
import { targetNamed } from "#features/protection/backup/targets/stored-targets.ts";
import { addTarget, targetRow } from "#features/protection/backup/targets/targets.ts";
import type { Json } from "#ids/json.ts";
import * as cephWait from "#node/ceph-wait.ts";
import type { CephWork } from "#node/define-job.ts";
import type { NodeContext, Resident, ResidentKind } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { addCheapKey, createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { partialMember } from "#test/support/partial-member.ts";

const { signal } = new AbortController();
export const first = "first passphrase";
const self = `12D3KooW${"a".repeat(44)}`;

/** A member whose writes all fail once `writesLeft` is used up, as if its daemon had been killed. */
export function fakeMember() {
  const services: Record<string, Json> = {};
  const secrets = new Map<string, string>();
  const world = { now: Date.parse("2026-03-01T12:00:00Z"), writesLeft: Number.POSITIVE_INFINITY };
  const write = (act: () => unknown): undefined => {
    if (world.writesLeft-- <= 0) throw new Error("killed");
    act();
  };
  const cluster = partialMember({
    self,
    options: { cluster: { id: "12345678" } },
    journal: { members: () => new Map([[self, { name: "n1", handle: "n1" }]]), entries: () => [] },
    voters: () => [self],
    quorum: { report: () => ({ ok: true }) },
    deps: {
      store: { requiredFormat: () => 7 },
      cephNode: {
        commands: {
          secret: async (key) => secrets.get(key),
          setSecret: async (key, value) => write(() => secrets.set(key, value)),
          removeSecret: async (key) => write(() => secrets.delete(key)),
        },
      },
    },
    document: {
      view: () => ({ services, labels: {}, nodes: {} }),
      setService: (key, value) =>
        write(() => (value === null ? delete services[key] : Object.assign(services, { [key]: value }))),
    },
  });
  return { cluster, services, secrets, world };
}

/** The daemon of a `fakeMember`, whose state directory is `base`. */
export function fakeDaemon(base: string) {
  const member = fakeMember();
  const { cluster, world } = member;
  const residents = new Map<ResidentKind, Resident>();
  const parts: object = {
    cluster,
    settings: { name: "n1", stateDir: base },
    log: { warn() {} },
    now: () => world.now++,
    steadyNow: () => 0,
    settled: async () => undefined,
    resident: (Kind: ResidentKind) => {
      const resident = residents.get(Kind) ?? new Kind(daemon);
      // The tests run each reconciliation themselves.
      void resident.stop();
      return residents.set(Kind, resident).get(Kind);
    },
  };
  const daemon = parts as NodeContext;
  const tools = { id: "job", signal, memory: null, remember() {}, report() {} };
  const work: CephWork = {
    ...tools,
    cluster,
    daemon,
    ceph: commandsOf(cluster),
    isResumed: false,
    atEnd() {},
  };
  return { member, residents, daemon, tools, work };
}

/** The target `usb` with the disks a and b, of which b is connected. A link stands for the mount point. */
export async function twoDisks(passphraseOfB = first) {
  vi.spyOn(backupDisk, "requireBackupDisk").mockResolvedValue(async () => undefined);
  vi.spyOn(programs, "requirePrograms").mockResolvedValue();
  vi.spyOn(cephWait, "untilCephAnswers").mockResolvedValue();
  const addKey = vi.spyOn(Repository.prototype, "addKey").mockImplementation(async function (
    this: Repository,
    passphrase,
  ) {
    await addCheapKey(this.url, await this.read(["cat", "masterkey"]), passphrase);
  });
  const base = await mkdtemp(join(tmpdir(), "rotation-"));
  onTestFinished(() => rm(base, { recursive: true }));
  const { member, residents, daemon, tools, work } = fakeDaemon(base);
  const { cluster, world } = member;
  const url = join(base, "usb");
  const target = () => targetNamed(cluster, "usb");
  const plug = async (disk: string): Promise<void> => {
    await rm(url, { force: true });
    await symlink(join(base, disk), url);
  };
  const add = async (disk: string, passphrase: string): Promise<string> => {
    await createCheapRepository(join(base, disk), passphrase);
    await plug(disk);
    await addTarget({ name: "usb", url, passphrase }, work);
    return target().id;
  };
  const [a, b] = [await add("a", first), await add("b", passphraseOfB)];
  return {
    ...{ ...member, a, b, base, url, work, target, plug, addKey },
    row: () => targetRow(cluster, target(), world.now),
    swapTo: (disk: string) => plug(disk).then(() => daemon.resident(DiskRotation).reconcile(signal)),
    restart: (): void => {
      world.writesLeft = Number.POSITIVE_INFINITY;
      residents.clear();
    },
    setPassphrase: async (passphrase: string) => {
      await access.storeSecrets(work, "new", { passphrase });
      return passphraseJob.run(daemon, { name: "usb", id: b, secretsId: "new" }, tools);
    },
    opens: async (disk: string, passphrase: string): Promise<boolean> => {
      const args = ["-r", join(base, disk), "--no-cache", "--no-lock", "cat", "config"];
      return !(await execa("restic", args, { env: { RESTIC_PASSWORD: passphrase }, reject: false })).failed;
    },
  };
}
