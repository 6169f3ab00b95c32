import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { setSessionNice } from "#ceph/daemons/priority.ts";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { LabError } from "../lab/lab-error.ts";
import { isRootless } from "../lab/machine.ts";
import { allPids, commandLine, signal } from "../lab/processes.ts";
import { capture, run } from "../lab/run.ts";
import { type CommandResult, GuestAgent } from "./guest-agent.ts";
import { buildImage, type ImageRecipe } from "./image.ts";
import {
  acceleratorArguments,
  arm64Arguments,
  chooseAccelerator,
  controlPortArguments,
  diskArguments,
  instructionClockArguments,
  unpackedQemu,
} from "./qemu.ts";

/** The machine's only network connection. The guest has no default route and no DNS server. */
export interface MachineNetwork {
  /** The network namespace of the bridge: a name from `ip netns`, or a path such as `/proc/PID/ns/net`. */
  readonly namespace: string;
  readonly bridge: string;
  /** The guest's IPv4 address with its prefix length, such as `10.77.0.9/24`. */
  readonly address: string;
}

export interface MachineOptions {
  /** The guest's host name, which is also the name of its port on the bridge. At most 15 characters. */
  readonly name: string;
  readonly image: ImageRecipe;
  /** Without a network, the guest has only its loopback interface. */
  readonly network?: MachineNetwork;
  /** Raw image files that the guest sees as vdb, vdc and so on. */
  readonly disks?: readonly string[];
  /** The default is 1024. */
  readonly memoryMiB?: number;
  /** The default is 1. A machine with an instruction clock has only one. */
  readonly processors?: number;
}

const bootDeadlineMs = 600_000;
const shutdownDeadlineMs = 600_000;
const commandDeadlineMs = 300_000;
/**
 * A guest on a network must keep up with its peers in real time. By default, Linux would give the whole guest as much
 * processor time as a single daemon of a lab. This nice value gives it six times as much.
 */
const networkedGuestNice = -8;

/**
 * A virtual machine with Debian 13's kernel, systemd and a root disk of its own. All its state is in one directory and
 * QEMU runs in the background, so another process can control the machine through the same directory.
 */
export class DebianMachine {
  readonly dir: string;
  #agent: Promise<GuestAgent> | undefined;
  #runningCommands = 0;

  constructor(dir: string) {
    this.dir = dir;
  }

  /** Creates the machine if the directory has none, and starts it. Resolves when the guest accepts commands. */
  async up(options: MachineOptions): Promise<void> {
    if (!this.exists()) {
      checkOptions(options);
      const image = await buildImage(options.image);
      mkdirSync(this.dir, { recursive: true });
      // A copy keeps the machine bootable after the cached image has been replaced.
      const files = ["root.img", "vmlinuz", "initrd"].map((file) => join(image, file));
      await run("cp", ["--reflink=auto", "--sparse=always", ...files, this.dir], { deadlineMs: 300_000 });
      await writeFileAtomic(this.#file("machine.json"), JSON.stringify(options));
    }
    await this.start();
  }

  exists(): boolean {
    return existsSync(this.#file("machine.json"));
  }

  isRunning(): boolean {
    return this.#pids().length > 0;
  }

  /** The messages of the guest's kernel and systemd since the last start. */
  get console(): string {
    return existsSync(this.#file("console.log")) ? readFileSync(this.#file("console.log"), "latin1") : "";
  }

  /** Starts a machine that is powered off. Resolves when the guest accepts commands. */
  async start(): Promise<void> {
    if (!this.isRunning()) await this.#launch(this.#options());
    await this.ok("true", bootDeadlineMs);
  }

  /** Runs a command line or a whole bash script as root, and returns its exit code and output. */
  async run(command: string, deadlineMs: number = commandDeadlineMs): Promise<CommandResult> {
    this.#agent ??= GuestAgent.connect(this.#file("control.socket"), () => this.isRunning());
    const agent = this.#agent;
    this.#runningCommands += 1;
    try {
      return await (await agent).run(command, deadlineMs);
    } catch (error) {
      if (!(error instanceof LabError) || error.code === "USAGE") throw error;
      throw new LabError(
        error.code,
        `${error.message}\nThe guest's console:\n${this.console.slice(-4000)}`,
        error,
      );
    } finally {
      this.#runningCommands -= 1;
      // QEMU serves one connection at a time, so an idle connection would lock out other processes.
      if (this.#runningCommands === 0) {
        this.#agent = undefined;
        (await agent.catch(() => undefined))?.close();
      }
    }
  }

  /** Runs a command that must succeed, and returns its output. */
  async ok(command: string, deadlineMs?: number): Promise<string> {
    const { code, output } = await this.run(command, deadlineMs);
    if (code === 0) return output;
    throw new LabError(
      "PROGRAM_FAILED",
      `the guest's command exited with code ${code}: ${command}\n${output}`,
    );
  }

  /** Shuts the guest down in order, and waits until QEMU has exited. */
  async shutDown(): Promise<void> {
    if (!this.isRunning()) return;
    // The agent may be stopped before it has replied.
    await this.run("systemctl poweroff", shutdownDeadlineMs).catch(() => undefined);
    await this.#waitForExit(shutdownDeadlineMs);
  }

  /** Shuts the guest down in order and starts it again with the same disks. */
  async reboot(): Promise<void> {
    await this.shutDown();
    await this.start();
  }

  /** Cuts the power. The guest loses whatever it has not written to its disks. */
  async powerOff(): Promise<void> {
    for (const pid of this.#pids()) signal(pid, "SIGKILL");
    await this.#waitForExit(30_000);
  }

  /** Cuts the power and deletes the machine's directory. The bridge port disappears with QEMU. */
  async remove(): Promise<void> {
    await this.powerOff();
    rmSync(this.dir, { recursive: true, force: true });
  }

  async #launch(options: MachineOptions): Promise<void> {
    const { name, image, network, disks = [], memoryMiB = 1024 } = options;
    const qemu = [
      unpackedQemu(image.architecture),
      await this.#processorArguments(options),
      ["-m", String(memoryMiB), "-device", "virtio-rng-pci"],
      ["-nodefaults", "-display", "none", "-no-reboot", "-daemonize"],
      ["-serial", `file:${this.#file("console.log")}`],
      [
        "-kernel",
        this.#file("vmlinuz"),
        "-initrd",
        this.#file("initrd"),
        "-append",
        kernelParameters(options),
      ],
      controlPortArguments(this.#file("control.socket")),
      diskArguments([this.#file("root.img"), ...disks]),
    ].flat();
    if (network === undefined) {
      await run("unshare", ["--net", ...qemu], { deadlineMs: 60_000 });
      return;
    }
    const enter = `--net=${network.namespace.startsWith("/") ? "" : "/run/netns/"}${network.namespace}`;
    const card = [
      ["-netdev", `tap,id=net,ifname=${name},script=no,downscript=no`],
      ["-device", `virtio-net-pci,netdev=net,romfile=,mac=${macAddress(network.address)}`],
    ].flat();
    await run("nsenter", [enter, ...qemu, ...card], { deadlineMs: 60_000 });
    for (const pid of this.#pids()) await setSessionNice(pid, networkedGuestNice);
    const port = await capture("nsenter", [enter, "ip", "link", "set", name, "master", network.bridge, "up"]);
    if (port.exitCode !== 0) {
      await this.powerOff();
      throw new LabError(
        "PROGRAM_FAILED",
        `cannot attach ${name} to ${network.bridge}: ${port.stderr.trim()}`,
      );
    }
  }

  /** An emulated machine without peers gets the instruction clock, because it would miss its own timeouts in real time. */
  async #processorArguments({ image, network, processors = 1 }: MachineOptions): Promise<string[]> {
    if (image.architecture === "arm64") return arm64Arguments();
    const accelerator = await chooseAccelerator(this.#file("vmlinuz"));
    return accelerator === "tcg" && network === undefined
      ? instructionClockArguments()
      : [...acceleratorArguments(accelerator), "-smp", String(processors)];
  }

  async #waitForExit(deadlineMs: number): Promise<void> {
    const deadline = performance.now() + deadlineMs;
    // QEMU is not a child of this process, so its exit raises no event. A process loses its command line before it
    // closes its files, so the wait continues until the locks on the disks and the bridge port are released.
    const pids = this.#pids();
    while (pids.some(hasOpenFiles)) {
      if (performance.now() > deadline) {
        const message = `the virtual machine did not stop in ${deadlineMs / 1000} s. Its console:\n${this.console.slice(-4000)}`;
        throw new LabError("DEADLINE_EXCEEDED", message);
      }
      await delay(50);
    }
  }

  #options(): MachineOptions {
    if (!this.exists()) throw new LabError("NODE_DOWN", `there is no virtual machine in ${this.dir}`);
    return JSON.parse(readFileSync(this.#file("machine.json"), "utf8")) as MachineOptions;
  }

  #pids(): number[] {
    const serial = `file:${this.#file("console.log")}`;
    return allPids().filter((pid) => commandLine(pid).includes(serial));
  }

  #file(name: string): string {
    return join(this.dir, name);
  }
}

/** True until every thread of the process has exited. Only the main thread remains in a zombie. */
function hasOpenFiles(pid: number): boolean {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return !(/^State:\s+Z/m.test(status) && /^Threads:\s+1$/m.test(status));
  } catch {
    return false;
  }
}

function checkOptions({ name, network }: MachineOptions): void {
  if (process.arch !== "x64") {
    throw new LabError(
      "MISSING_PROGRAM",
      `a virtual machine needs an x64 host, but this host is ${process.arch}`,
    );
  }
  if (isRootless()) throw new LabError("NEEDS_ROOT", "only root can start a virtual machine");
  if (!/^[a-z][a-z0-9-]{0,14}$/.test(name)) {
    throw new LabError("USAGE", `"${name}" is not a host name of at most 15 characters`);
  }
  if (network !== undefined && !/^([0-9]{1,3}\.){3}[0-9]{1,3}\/[0-9]{1,2}$/.test(network.address)) {
    throw new LabError("USAGE", `"${network.address}" is not an IPv4 address with a prefix length`);
  }
}

function kernelParameters({ name, image, network }: MachineOptions): string {
  return [
    `console=${image.architecture === "arm64" ? "ttyAMA0" : "ttyS0"}`,
    "root=/dev/vda rw quiet panic=-1 net.ifnames=0 mitigations=off",
    // Timer checks and systemd's default timeouts fail under emulation on a busy host.
    "no_timer_check systemd.default_timeout_start_sec=600 systemd.default_device_timeout_sec=600",
    `systemd.hostname=${name}`,
    network === undefined ? "systemd.mask=systemd-networkd-wait-online.service" : networkParameter(network),
  ].join(" ");
}

/**
 * Configures eth0 through systemd-network-generator(8). The parameter `ip=` would make the initramfs wait three minutes
 * for a network card whose driver it does not have.
 */
function networkParameter({ address }: MachineNetwork): string {
  const unit = `[Match]\nName=eth0\n[Network]\nAddress=${address}\n`;
  return `systemd.set_credential_binary=network.network.10-eth0:${Buffer.from(unit).toString("base64")}`;
}

/** A locally administered MAC address that is unique because it contains the IPv4 address. */
function macAddress(address: string): string {
  const octets = address.split(/[./]/).slice(0, 4);
  return ["02", "78", ...octets.map((octet) => Number(octet).toString(16).padStart(2, "0"))].join(":");
}
