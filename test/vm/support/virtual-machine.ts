import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join, resolve } from "node:path";
import { type CommandResult, GuestAgent } from "#scripts/vm/guest-agent.ts";
import {
  acceleratorArguments,
  controlPortArguments,
  diskArguments,
  instructionClockArguments,
} from "#scripts/vm/qemu.ts";

const root = resolve(import.meta.dirname, "../../..");
const cache = join(root, "node_modules", ".cache", "vm");

export interface VirtualMachineOptions {
  readonly name: string;
  /** Folder of its own for sockets and logs. */
  readonly dir: string;
  /** Image files of raw disks, in the order of their names in the guest: vda, vdb, …; the file's name is the serial number. */
  readonly disks: readonly string[];
  /** More arguments for QEMU: other buses and controllers. */
  readonly extra?: readonly string[];
  readonly memoryMiB?: number;
  /** True for a guest whose timeouts must not depend on the host's load. Such a guest has one processor. */
  readonly hasInstructionClock?: boolean;
  /** The tree that the guest shows as its own, read-only beneath a tmpfs; default: this host's. */
  readonly tree?: string;
  /** The script there that becomes number 1 and takes commands in the end; default: scripts/vm/agent.sh. */
  readonly agent?: string;
  /** More words for the kernel. */
  readonly kernel?: string;
}

const bootMs = 300_000;

/**
 * A virtual machine that runs the distribution's kernel over this host's own tree, read-only beneath a tmpfs:
 * for what this host's kernel lacks (device mapper). By software emulation, about ten times slower than the host.
 * Only its disks outlive it.
 */
export class VirtualMachine {
  readonly #options: VirtualMachineOptions;
  #qemu: ChildProcess | undefined;
  #agent: GuestAgent | undefined;
  #console = "";

  constructor(options: VirtualMachineOptions) {
    this.#options = options;
  }

  /** What the guest's kernel and first programs have printed. */
  get console(): string {
    return this.#console;
  }

  /** Resolves when the guest takes commands. */
  async boot(): Promise<void> {
    const { name, dir, disks, extra = [], memoryMiB = 3072 } = this.#options;
    const { tree = "/", agent = join(root, "scripts", "vm", "agent.sh"), kernel = "" } = this.#options;
    const guest = `hostname=${name} agent=${agent} path=${dirname(process.execPath)}`;
    const socketPath = join(dir, "control.socket");
    const qemu = spawn(
      "qemu-system-x86_64",
      [
        ...(this.#options.hasInstructionClock
          ? [...instructionClockArguments(), "-smp", "1"]
          : [...acceleratorArguments("tcg"), "-smp", "2"]),
        ...["-m", String(memoryMiB)],
        ...["-nic", "none", "-nographic", "-no-reboot", "-device", "virtio-rng-pci"],
        ...["-kernel", join(cache, "vmlinuz"), "-initrd", join(cache, "initramfs.gz")],
        ...["-append", `console=ttyS0 quiet panic=-1 ${guest} ${kernel}`],
        "-virtfs",
        `local,path=${tree},mount_tag=hostroot,security_model=none,readonly=on,multidevs=remap`,
        ...controlPortArguments(socketPath),
        ...diskArguments(disks),
        ...extra,
      ],
      { stdio: ["ignore", "pipe", "pipe"] },
    );
    this.#qemu = qemu;
    const heard = (chunk: Buffer): void => {
      this.#console = (this.#console + chunk.toString("latin1")).slice(-200_000);
    };
    qemu.stdout?.on("data", heard);
    qemu.stderr?.on("data", heard);
    this.#agent = await GuestAgent.connect(
      socketPath,
      () => qemu.exitCode === null && qemu.signalCode === null,
    ).catch((error: unknown) => {
      throw new Error(`QEMU ended: ${this.#console}`, { cause: error });
    });
    await this.run("true", bootMs);
  }

  /** Run a command line of bash in the guest, to its end. */
  async run(command: string, deadlineMs = 900_000): Promise<CommandResult> {
    if (this.#agent === undefined) throw new Error("the virtual machine is not running");
    try {
      return await this.#agent.run(command, deadlineMs);
    } catch (error) {
      await this.powerOff();
      throw new Error(`while the guest ran: ${command}\nits console:\n${this.#console.slice(-4000)}`, {
        cause: error,
      });
    }
  }

  /** Run a command that must succeed; its output. */
  async ok(command: string, deadlineMs?: number): Promise<string> {
    const { code, output } = await this.run(command, deadlineMs);
    if (code !== 0) throw new Error(`exit code ${code} in the guest from: ${command}\n${output}`);
    return output;
  }

  /** Have it go down in good order, and wait until it has. */
  async shutDown(): Promise<void> {
    const closed = this.#qemu === undefined ? undefined : once(this.#qemu, "close");
    // It may be gone before it has answered.
    await this.#agent?.run("systemctl poweroff", bootMs).catch(() => undefined);
    await closed;
  }

  /** Cut the power, as a plug that is pulled. */
  async powerOff(): Promise<void> {
    const qemu = this.#qemu;
    if (qemu === undefined || qemu.exitCode !== null || qemu.signalCode !== null) return;
    const closed = once(qemu, "close");
    qemu.kill("SIGKILL");
    await closed;
  }
}
