// Expands real stores without a cluster, on each version in `expandingVersions`. CRASH_ALL=1 interrupts every write.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { expansionCommand } from "#ceph/daemons/osd/osd-expansion.ts";
import { expandingVersions } from "#ceph/plan/enlargement.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { resizeDisk, setDiskKind } from "#test/lab/support/resize-disk.ts";

const [mib, gib] = [2 ** 20, 2 ** 30];
const home = "/var/lib/microceph/store";
const object = `ceph-objectstore-tool --no-mon-config --data-path ${home} --pgid meta osd_superblock`;
const library = join(checkout, "node_modules/.cache/kill-expansion.so");
/** Kills the expansion and its script before the write or flush with the number KILL_AT. The lab has no C headers. */
const librarySource = `
int strcmp(const char *, const char *), atoi(const char *), kill(int, int), getppid(void), raise(int);
char *getenv(const char *);
void *dlsym(void *, const char *);
static int left = -1;
__attribute__((constructor)) static void start(int count, char **args) {
  if (count > 1 && !strcmp(args[1], "bluefs-bdev-expand")) left = atoi(getenv("KILL_AT"));
}
#define STEP(name) long name(long a, long b, long c, long d) { \
  if (--left == 0) { kill(getppid(), 9); raise(9); } \
  return ((long (*)(long, long, long, long))dlsym((void *)-1, #name))(a, b, c, d); }
STEP(pwritev64) STEP(pwritev) STEP(fdatasync) STEP(fsync)
`;

rootSuite("the expansion of a store", "block devices", () => {
  describe.each(["20"] as const)("on Ceph %s", (ceph) => {
    let lab: Lab;
    let disk = "";
    const sh = (script: string): Promise<string> =>
      lab.run(
        "n1",
        ["env", "CEPH_CONF=/dev/null", "CEPH_ARGS=--bdev-aio-poll-ms=1", "sh", "-ec", script],
        minutes(3),
      );
    /** Appends to the superblock, which is the only object of a new store. */
    const write = (bytes: number): Promise<string> =>
      sh(`head -c ${bytes} /dev/urandom >>${home}.data; ${object} set-bytes ${home}.data`);
    const expectData = (): Promise<string> => sh(`${object} get-bytes | cmp - ${home}.data`);
    /** Kills a program that has opened the store for writing, and still reads its input. */
    const cutPower = (): Promise<string> =>
      sh(`! { head -c 1M /dev/zero; kill -9 $(cat ${home}.pid); } |
        sh -c 'echo $$ >${home}.pid; exec ${object} set-bytes -'`);
    const start = async (...environment: string[]): Promise<string> => {
      const { stdout, stderr } = await lab.exec(
        "n1",
        ["env", ...environment, ...(await expansionCommand(home)), "echo", "OSD started"],
        minutes(3),
      );
      return stdout + stderr;
    };

    async function create(bytes: number): Promise<void> {
      resizeDisk(disk, 0);
      resizeDisk(disk, bytes);
      await sh(`blockdev --flushbufs ${disk}; rm -rf ${home}; mkdir ${home}; ln -s ${disk} ${home}/block
        ceph-osd --mkfs -f -i 1 --no-mon-config --osd-data ${home} --fsid ${crypto.randomUUID()} --bluestore-fsck-on-mkfs=false --log-file=
        ${object} get-bytes >${home}.data`);
      await write(8 * mib);
    }

    async function expectExpanded(bytes: number, when = ""): Promise<void> {
      const output = await start();
      expect(output, when).toContain("OSD started");
      const dump = await sh(`ceph-bluestore-tool free-dump --path ${home} --allocator block`);
      const free = [...dump.matchAll(/"length": "(\w+)"/g)].reduce(
        (sum, [, length]) => sum + Number(length),
        0,
      );
      expect(bytes - free, `${when} ${output}`).toBeLessThan(400 * mib);
      expect(bytes - free, `${when} ${output}`).toBeGreaterThan(8 * mib);
      await expectData();
      await sh(`test ! -e ${home}/expanding; test ! -e ${home}/expansion-refused`);
      // On a hard disk, Ceph never frees the padding between an odd former size and the next multiple of 512 KiB.
      expect(await sh(`ceph-bluestore-tool fsck --deep 1 --path ${home} 2>&1 || true`), when).toMatch(
        /fsck success|leaked extent 0x8000a000~76000\nfsck status: remaining 1 error/,
      );
    }

    beforeAll(async () => {
      execFileSync("sh", [join(checkout, "scripts/lab/tree.sh"), ceph]);
      execFileSync("gcc", ["-shared", "-nostdlib", "-fPIC", "-xc", "-", "-o", library], {
        input: librarySource,
      });
      lab = await Lab.up("expansion", { nodes: 1, bare: true, ceph });
      [disk = ""] = await lab.disk("n1", "2G");
      expect(expandingVersions).toContain(/\d+\.\d+\.\d+/.exec(await sh("ceph-osd --version"))?.[0]);
    });
    afterAll(() => lab?.down());

    it.each(["hdd", "ssd"] as const)("frees the space of an %s, also after a power cut", async (kind) => {
      onTestFinished(setDiskKind(disk, kind));
      await create(2 * gib + 40_960);
      resizeDisk(disk, 50 * gib + 512);
      await expectExpanded(50 * gib);
      await cutPower();
      await sh(`rm ${home}/bfm_size`);
      resizeDisk(disk, 120 * gib);
      await expectExpanded(120 * gib);
    });

    it.each(["hdd", "ssd"] as const)(
      "finishes on an %s after kill -9",
      async (kind) => {
        onTestFinished(setDiskKind(disk, kind));
        let step = 2;
        for (; ; step += process.env.CRASH_ALL === "1" ? 1 : 6) {
          await create(2 * gib);
          resizeDisk(disk, 12 * gib);
          if ((await start(`LD_PRELOAD=${library}`, `KILL_AT=${step}`)).includes("OSD started")) break;
          await expectExpanded(12 * gib, `step ${step}`);
        }
        expect(step).toBeGreaterThan(10);
      },
      1_800_000,
    );

    it("leaves a store alone that already has data in the added space", async () => {
      onTestFinished(setDiskKind(disk, "ssd"));
      await create(200 * mib);
      await cutPower();
      resizeDisk(disk, 2 * gib);
      await write(220 * mib);
      expect(await start()).toMatch(/beyond its recorded end.*\nOSD started/);
      await expectData();
      // Without the check, the label's copy or later writes would land on space that the tool has wrongly freed.
      await sh(`ceph-bluestore-tool bluefs-bdev-expand --path ${home} --bluestore-allocator=bitmap`);
      await expect(sh(`ceph-bluestore-tool qfsck --path ${home}`)).rejects.toThrow();
    });
  });
});
