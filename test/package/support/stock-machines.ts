// Stock Debian machines on one network: containers with systemd, which share only the kernel with this machine.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { checkout } from "#scripts/lab/layout.ts";
import { attachLoop } from "#scripts/lab/node-disks.ts";
import { capture, type RunResult, run } from "#scripts/lab/run.ts";
import {
  controlGroups,
  networkName,
  removeAbandonedNetworks,
  removeControlGroup,
  trialDirectory,
} from "./abandoned-networks.ts";
import { typeOn } from "./machine.ts";

const slow = { deadlineMs: 5 * 60_000 };
export const stockSubnet = "10.97.0";

/** EXT4_IOC_SHUTDOWN without a flush of the journal, on the root of a process, which must be on a loop device. */
const dropUnflushed = `import fcntl, os, struct, sys
root = os.open(f"/proc/{sys.argv[1]}/root", os.O_RDONLY)
device = os.fstat(root).st_dev
assert os.major(device) == 7 and device != os.stat("/").st_dev
fcntl.ioctl(root, 0x8004587D, struct.pack("I", 2))`;

export class StockMachine {
  readonly name: string;
  readonly address: string;
  readonly #root: string;
  readonly #namespace: string;
  readonly #cgroup: string;
  #unshare: ChildProcess | null = null;
  #off: Promise<void> = Promise.resolve();
  /** The image of the machine's own system disk; null if its root is a directory on this machine's disk. */
  readonly #image: string | null;
  #init = "";
  readonly #disks: string[] = [];
  #usesDhcp = false;

  constructor(name: string, address: string, root: string, namespace: string, image: string | null) {
    this.#image = image;
    this.name = name;
    this.address = address;
    this.#root = root;
    this.#namespace = namespace;
    this.#cgroup = join(controlGroups(), namespace);
  }

  /** Switch the machine on. It starts again by itself after `systemctl reboot`. */
  async boot(): Promise<void> {
    this.#init = "";
    mkdirSync(this.#cgroup, { recursive: true });
    const unshare = "unshare --mount --pid --uts --ipc --cgroup --fork --kill-child";
    const start = '[ -z "$3" ] || mount -o loop,discard "$3" "$1" || exit; exec sh "$0" "$1" "$2"';
    const script = `echo $$ >"$0/cgroup.procs"; net=$1; shift; exec nsenter --net="$net" ${unshare} sh -c '${start}' "$@"`;
    const boot = [join(checkout, "scripts/package/boot.sh"), this.#root, this.name, this.#image ?? ""];
    const args = [this.#cgroup, `/run/netns/${this.#namespace}`, ...boot];
    const env = { ...process.env, MICROCEPH_TRIAL_DISKS: this.#disks.join(" ") };
    this.#unshare = spawn("sh", ["-c", script, ...args], { env, stdio: "ignore" });
    // A machine may power itself off at any time.
    this.#off = once(this.#unshare, "exit").then(async ([, signal]) => {
      this.#unshare = null;
      this.#init = "";
      await this.#release();
      // The kernel ends process 1 of a container with SIGHUP for a reboot, and with SIGINT for a halt.
      if (signal === "SIGHUP") await this.boot().catch(() => undefined);
    });
    await this.#poll("systemd to start", 60, async () => {
      this.#init = (
        await capture("pgrep", ["-P", String(this.#unshare?.pid), "-x", "systemd"])
      ).stdout.trim();
      return (
        this.#init !== "" && /running|degraded/.test((await this.type("systemctl is-system-running")).stdout)
      );
    });
  }

  async #release(): Promise<void> {
    await removeControlGroup(this.#cgroup);
    // The network namespace outlives the machine, whereas a real host loses its virtual IP.
    await ip(this.#namespace, "addr flush dev lan0 scope global");
    if (!this.#usesDhcp) await ip(this.#namespace, `addr add ${this.address}/24 dev lan0`);
    const image = this.#image;
    if (image === null) return;
    await this.#poll(
      "its disk to be unmounted",
      60,
      async () => (await run("losetup", ["-j", image])) === "",
    );
  }

  /**
   * Cut the power, or shut down in order. The machine may be off already. In a power cut, a machine with a disk of its
   * own loses what it has not flushed.
   */
  async halt(how: "power cut" | "shutdown"): Promise<void> {
    // A machine that is between two boots is about to start again.
    if (this.#unshare === null) await this.#off;
    if (this.#unshare !== null) {
      if (how === "power cut" && this.#image !== null && this.#init !== "")
        await run("python3", ["-c", dropUnflushed, this.#init]);
      if (how === "shutdown") await this.type("systemctl poweroff");
      // Without a process 1, as during a boot that failed, `unshare --kill-child` ends the machine.
      else if (this.#init === "") this.#unshare.kill("SIGKILL");
      else await capture("sh", ["-c", 'kill -KILL "$0"', this.#init]);
    }
    await this.#off;
  }

  /** Gives up `address`, and installs Debian's DHCP client `dhcpcd`, which the tree's cache must have. */
  async useDhcp(): Promise<void> {
    this.#usesDhcp = true;
    await this.ok(
      "ip address flush dev lan0 scope global && apt-get install -y --no-install-recommends dhcpcd",
    );
    // dhcpcd would wait for udev, which a container lacks.
    await this.ok("echo nodev >>/etc/dhcpcd.conf && sync /etc/dhcpcd.conf && systemctl start dhcpcd");
    await this.until("ip -4 route | grep '^default via' || { systemctl status dhcpcd; false; }", 60);
  }

  /** The first three bytes of the router's address; empty while the machine has no lease. */
  async leasedSubnet(): Promise<string> {
    return /^default via ([\d.]+)\.\d+ /m.exec(await ip(this.#namespace, "-4 route"))?.[1] ?? "";
  }

  /** Resolves when the machine has gone off. */
  poweredOff(): Promise<void> {
    return this.#off;
  }

  /** Copy a file of this machine to a path on the stock machine. */
  put(file: string, path: string): void {
    const root = this.#image === null ? this.#root : `/proc/${this.#init}/root`;
    cpSync(file, join(root, path));
  }

  /** Connect a disk of `StockNetwork.createDisk`, also for later boots. Returns the disk's path. */
  async plug(disk: string): Promise<string> {
    this.#disks.push(disk);
    await run("cp", ["-a", disk, `/proc/${this.#init}/root${disk}`]);
    return disk;
  }

  /** Type a command line as root. */
  async type(line: string, deadlineMs?: number): Promise<RunResult> {
    if (this.#init === "") return { exitCode: 255, stdout: "", stderr: `${this.name} is not running` };
    return typeOn(this.#init, line, deadlineMs);
  }

  /** The output of a command line that must succeed. */
  async ok(line: string, deadlineMs?: number): Promise<string> {
    const { exitCode, stdout, stderr } = await this.type(line, deadlineMs);
    if (exitCode !== 0) throw new Error(`${this.name}: ${line} exited with ${exitCode}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Repeat a command line until it succeeds. */
  async until(line: string, seconds = 150): Promise<void> {
    let last: RunResult | undefined;
    const succeeds = async (): Promise<boolean> => {
      last = await this.type(line);
      return last.exitCode === 0;
    };
    await this.#poll(line, seconds, succeeds).catch(async (error) => {
      const { stdout } = await this.type("microceph status; timeout 10 ceph health detail");
      throw new Error(`${error.message}\n${last?.stdout.slice(-2000)}${last?.stderr}\n${stdout}`);
    });
  }

  async #poll(what: string, seconds: number, check: () => Promise<boolean>): Promise<void> {
    const end = performance.now() + seconds * 1000;
    while (!(await check())) {
      if (performance.now() > end) throw new Error(`${this.name}: waited ${seconds} s for: ${what}`);
      await delay(500);
    }
  }
}

/** A bridge `br0` in a network namespace of its own, with no route to anywhere else. */
export class StockNetwork {
  readonly namespace = networkName(process.pid);
  readonly directory = mkdtempSync(join(trialDirectory, `${this.namespace}-`));
  readonly #machines: StockMachine[] = [];
  readonly #openDisks: number[] = [];

  static async create(): Promise<StockNetwork> {
    await removeAbandonedNetworks();
    const network = new StockNetwork();
    await run("ip", ["netns", "add", network.namespace]);
    await ip(network.namespace, "link add br0 up type bridge mcast_snooping 0");
    return network;
  }

  /**
   * Boot the next machine, `n1`, `n2` and so on, from a copy of a stock tree.
   * @param diskSize the size, such as `8G`, of a system disk of its own, which a test can fill
   */
  async add(tree: string, diskSize?: string): Promise<StockMachine> {
    const machine = this.#next((root) => (diskSize === undefined ? null : `${root}.img`));
    const [name, root] = [machine.name, join(this.directory, machine.name)];
    await run("cp", ["-a", "--reflink=auto", tree, root], slow);
    writeFileSync(join(root, "etc/hostname"), `${name}\n`);
    writeFileSync(join(root, "etc/hosts"), `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
    writeFileSync(join(root, "etc/resolv.conf"), "");
    if (diskSize !== undefined) await run("mkfs.ext4", ["-q", "-d", root, `${root}.img`, diskSize], slow);
    return this.#switchOn(machine);
  }

  /** Boots the next machine from a device with an installed system. */
  addInstalled(device: string): Promise<StockMachine> {
    const machine = this.#next(() => device);
    mkdirSync(join(this.directory, machine.name));
    return this.#switchOn(machine);
  }

  #next(imageOf: (root: string) => string | null): StockMachine {
    const number = this.#machines.length + 1;
    const [name, address] = [`n${number}`, `${stockSubnet}.${number}`];
    const root = join(this.directory, name);
    const machine = new StockMachine(name, address, root, `${this.namespace}-${name}`, imageOf(root));
    this.#machines.push(machine);
    return machine;
  }

  async #switchOn(machine: StockMachine): Promise<StockMachine> {
    const [name, namespace] = [machine.name, `${this.namespace}-${machine.name}`];
    await run("ip", ["netns", "add", namespace]);
    await ip(this.namespace, `link add ${name} up master br0 type veth peer name lan0 netns ${namespace}`);
    await ip(namespace, `addr add ${machine.address}/24 dev lan0`);
    await ip(namespace, "link set lan0 up");
    await machine.boot();
    return machine;
  }

  /** Create an empty block device of a size such as `4G`, and return its path. */
  async createDisk(size: string): Promise<string> {
    const file = join(mkdtempSync(join(this.directory, "disk-")), "disk.img");
    await run("truncate", ["--size", size, file]);
    return this.#hold(`/dev/loop${await attachLoop(file)}`);
  }

  /** Makes a block device of a part of a disk's image, and returns its path. */
  async partOf(file: string, { start, bytes }: { start: number; bytes: number }): Promise<string> {
    const part = ["--offset", `${start}`, "--sizelimit", `${bytes}`];
    return this.#hold((await run("losetup", ["--find", "--show", "--direct-io=on", ...part, file])).trim());
  }

  async #hold(disk: string): Promise<string> {
    // The kernel detaches an open device only when its last user closes it, so a killed test leaves no device behind.
    this.#openDisks.push(openSync(disk, "r"));
    await run("losetup", ["--detach", disk]);
    return disk;
  }

  async remove(): Promise<void> {
    for (const machine of this.#machines) {
      await machine.halt("power cut");
      await capture("ip", ["netns", "delete", `${this.namespace}-${machine.name}`]);
    }
    for (const disk of this.#openDisks.splice(0)) closeSync(disk);
    await capture("ip", ["netns", "delete", this.namespace]);
    await run("rm", ["-rf", "--one-file-system", this.directory], slow);
  }
}

function ip(namespace: string, command: string): Promise<string> {
  return run("ip", ["-n", namespace, ...command.split(" ")]);
}
