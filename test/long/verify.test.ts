// `npm run verify` must leave no lab behind, however it ends. The lab has one host and no daemon.
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { LabHosts } from "#scripts/lab/lab-hosts.ts";
import { checkout, switchNamespace } from "#scripts/lab/layout.ts";
import { loopDevices } from "#scripts/lab/node-disks.ts";
import { allPids, commandLine, signal } from "#scripts/lab/processes.ts";
import { cleanUp } from "#scripts/verify/clean-up.ts";
import { labSuite, rootTest } from "#test/lab/support/lab-suite.ts";

const patiently = { timeout: 120_000, interval: 200 };

labSuite("the lab of a test file", () => {
  let directory: string;
  let lab: LabHosts;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "microceph-verify-"));
    lab = new LabHosts("verify", { root: join(directory, "labs") });
  });
  afterEach(async () => {
    await lab.down();
    rmSync(directory, { recursive: true, force: true });
  });

  const processes = (): number[] => allPids().filter((pid) => commandLine(pid).join().includes(directory));
  const runs = (): string[] => readdirSync(directory).filter((name) => /^run-\w+$/.test(name));

  /** Starts a runner whose test creates a lab and then hangs. Returns the runner's ID and the lab's switch. */
  async function startRunner(labOptions = ""): Promise<{ pid: number; network: string }> {
    const test = join(directory, "test.sh");
    const up = `MICROCEPH_LAB_ROOT=${lab.root} sh scripts/lab.sh up --name verify --nodes 1 --bare ${labOptions}`;
    writeFileSync(test, `${up} && touch ${directory}/up && sleep 600`);
    const program = `import { FileRun } from ${JSON.stringify(join(checkout, "scripts/verify/run-file.ts"))};
      const [, directory, test, checkout] = process.argv;
      await new FileRun(directory).run([test], checkout, new AbortController().signal);`;
    const args = ["--input-type=module", "--eval", program, directory, test, checkout];
    const { pid } = spawn(process.execPath, args, { stdio: "ignore" });
    await expect.poll(() => existsSync(join(directory, "up")), patiently).toBe(true);
    const network = `/run/netns/${switchNamespace(lab.record().number)}`;
    expect(existsSync(network)).toBe(true);
    return { pid: pid ?? expect.unreachable("the runner did not start"), network };
  }

  it("is taken down when the runner is killed", async () => {
    const { pid, network } = await startRunner();
    signal(pid, "SIGKILL");
    await expect.poll(processes, patiently).toEqual([]);
    expect([existsSync(network), existsSync(lab.dir), runs()]).toEqual([false, false, []]);
  });

  rootTest("leaves no loop device of a faulty disk behind", "block devices", async () => {
    const { pid } = await startRunner("--faulty-disks");
    const { loop } = (await loopDevices(lab.dir))[0] ?? expect.unreachable("the lab has no loop device");
    // The kernel changes this number when it detaches the device, which another lab may then take at once.
    const sequenceNumber = (): string => readFileSync(`/sys/block/loop${loop}/diskseq`, "utf8");
    const attached = sequenceNumber();
    signal(pid, "SIGKILL");
    await expect.poll(processes, patiently).toEqual([]);
    await expect.poll(sequenceNumber, { timeout: 10_000, message: `loop${loop}` }).not.toBe(attached);
  });

  it("is taken down by the next run when the clean-up was killed too", async () => {
    const { pid, network } = await startRunner();
    const cleaners = processes().filter((one) => commandLine(one)[1]?.endsWith("/clean-up.ts"));
    expect(cleaners).toHaveLength(1);
    for (const one of [...cleaners, pid]) signal(one, "SIGKILL");
    expect(existsSync(network)).toBe(true);
    await cleanUp(join(directory, runs()[0] ?? expect.unreachable("the run has left no directory")));
    await expect.poll(processes, patiently).toEqual([]);
    expect([existsSync(network), existsSync(lab.dir), runs()]).toEqual([false, false, []]);
  });
});
