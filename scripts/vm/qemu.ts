import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { LabError } from "../lab/lab-error.ts";
import { capture } from "../lab/run.ts";
import { treesDirectory } from "../lab/trees.ts";

/** `tcg` is QEMU's software emulation, which is about ten times slower than `kvm`. */
export type Accelerator = "kvm" | "tcg";

export type GuestArchitecture = "amd64" | "arm64";

/** The features that Ceph and Node require. Without AVX, programs avoid instructions that are slow to emulate. */
const emulatedProcessor = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq";

export function acceleratorArguments(accelerator: Accelerator): string[] {
  return accelerator === "kvm"
    ? ["-accel", "kvm", "-cpu", "host"]
    : ["-accel", "tcg,thread=multi", "-cpu", emulatedProcessor];
}

/**
 * Emulation in which the clock of a working guest advances by one nanosecond for each instruction. A busy host then slows
 * the guest's clock together with the guest, so no timeout in the guest depends on the host's speed.
 */
export function instructionClockArguments(processor = emulatedProcessor): string[] {
  return ["-accel", "tcg", "-cpu", processor, "-icount", "shift=0,sleep=on", "-rtc", "clock=vm"];
}

/** The processor of a Raspberry Pi 5. It supports 16 KiB pages, and lacks pointer authentication, which is slow to emulate. */
export function arm64Arguments(): string[] {
  return ["-machine", "virt", ...instructionClockArguments("cortex-a76")];
}

/** The serial port on which agent.sh receives commands. */
export function controlPortArguments(socketPath: string): string[] {
  return [
    ["-device", "virtio-serial-pci"],
    ["-device", "virtserialport,chardev=control,name=control"],
    ["-chardev", `socket,path=${socketPath},server=on,wait=off,id=control`],
  ].flat();
}

/** Attaches raw image files as vda, vdb and so on. A disk's serial number is its file name without `.img`. */
export function diskArguments(files: readonly string[]): string[] {
  return files.flatMap((file, index) => [
    "-drive",
    `file=${file},format=raw,if=none,id=disk${index},cache=unsafe`,
    "-device",
    `virtio-blk-pci,drive=disk${index},serial=${basename(file, ".img")}`,
  ]);
}

/** The command that starts the QEMU that image.sh has unpacked. It uses its own libraries, so it works in any tree. */
export function unpackedQemu(architecture: GuestArchitecture = "amd64"): [string, ...string[]] {
  const [tree, program] =
    architecture === "amd64" ? ["vm-qemu", "qemu-system-x86_64"] : ["vm-qemu-arm64", "qemu-system-aarch64"];
  const usr = join(treesDirectory(), tree, "usr");
  const libraries = join(usr, "lib/x86_64-linux-gnu");
  return [
    "env",
    `QEMU_MODULE_DIR=${libraries}/qemu`,
    join(libraries, "ld-linux-x86-64.so.2"),
    "--library-path",
    libraries,
    join(usr, "bin", program),
    ...["qemu", "seabios"].flatMap((firmware) => ["-L", join(usr, "share", firmware)]),
  ];
}

/**
 * Returns `kvm` if KVM can boot this kernel. Some hosts have a /dev/kvm that opens but cannot run a stock kernel, and
 * QEMU then pauses instead of failing. The result is cached until the host reboots.
 */
export async function chooseAccelerator(kernel: string): Promise<Accelerator> {
  if (!existsSync("/dev/kvm")) return "tcg";
  const cache = join(treesDirectory(), "vm-qemu/accelerator");
  const bootId = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const [cachedBootId, cached] = existsSync(cache) ? readFileSync(cache, "utf8").split(" ") : [];
  if (cachedBootId === bootId) return cached === "kvm" ? "kvm" : "tcg";
  const accelerator = (await bootsKernel("kvm", kernel, 10_000)) ? "kvm" : "tcg";
  await writeFileAtomic(cache, `${bootId} ${accelerator}`);
  return accelerator;
}

/** Boots a kernel without a disk. The boot counts as a success if the kernel gets as far as mounting its root. */
export async function bootsKernel(
  accelerator: Accelerator,
  kernel: string,
  deadlineMs: number,
): Promise<boolean> {
  const [program, ...qemu] = unpackedQemu();
  const machine = ["-m", "256", "-nic", "none", "-nographic", "-no-reboot"];
  const boot = ["-kernel", kernel, "-append", "console=ttyS0 quiet panic=-1"];
  try {
    const args = [...qemu, ...acceleratorArguments(accelerator), ...machine, ...boot];
    return (await capture(program, args, { deadlineMs })).stdout.includes("Unable to mount root fs");
  } catch (error) {
    if (error instanceof LabError && error.code === "DEADLINE_EXCEEDED") return false;
    throw error;
  }
}
