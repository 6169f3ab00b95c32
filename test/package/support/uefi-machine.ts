// A PC with Secure Boot, operated through its serial console. It is on a test's own network, or only its SSH port is forwarded.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, copyFileSync } from "node:fs";
import { connect } from "node:net";
import { basename, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setSessionNice } from "#ceph/daemons/priority.ts";
import { waitUntil } from "#process/wait-until.ts";
import { capture, run } from "#scripts/lab/run.ts";
import { treesDirectory } from "#scripts/lab/trees.ts";
import { acceleratorArguments, instructionClockArguments, unpackedQemu } from "#scripts/vm/qemu.ts";
import { freePort } from "#test/support/free-port.ts";

const usr = join(treesDirectory(), "vm-uefi/usr");

/** The command for a program that scripts/vm/uefi.sh has unpacked, such as `bin/mcopy`. */
function unpacked(program: string, args: string[]): [string, string[]] {
  const libraries = join(usr, "lib/x86_64-linux-gnu");
  const loader = [join(libraries, "ld-linux-x86-64.so.2"), "--library-path", libraries];
  return ["env", [`GCONV_PATH=${libraries}/gconv`, ...loader, join(usr, program), ...args]];
}

export function tool(program: string, args: string[], input = "") {
  return run(...unpacked(program, args), { input, deadlineMs: 120_000 });
}

export interface Disk {
  readonly file: string;
  readonly bus: "usb" | "nvme" | "ahci";
  readonly isLocked?: boolean;
}

function deviceArguments({ file, bus, isLocked = false }: Disk, index: number): string[] {
  const device = { usb: "usb-storage", nvme: "nvme", ahci: `ide-hd,bus=ahci${index}.0` }[bus];
  return [
    ...(bus === "ahci" ? ["-device", `ahci,id=ahci${index}`] : []),
    ...[
      "-drive",
      `file=${file},format=raw,if=none,id=disk${index},cache=unsafe,detect-zeroes=on,readonly=${isLocked ? "on" : "off"}`,
    ],
    ...["-device", `${device},drive=disk${index},serial=${basename(file, ".img")},bootindex=${index}`],
  ];
}

export class UefiMachine implements AsyncDisposable {
  /** The console's output since the text that was last waited for. */
  #unread = "";
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #directory: string;
  readonly #port: number;

  private constructor(qemu: ChildProcessWithoutNullStreams, directory: string, port: number) {
    this.#qemu = qemu;
    this.#directory = directory;
    this.#port = port;
    for (const stream of [qemu.stdout, qemu.stderr]) {
      stream.on("data", (chunk) => {
        this.#unread += chunk;
        appendFileSync(join(directory, "console.log"), chunk);
      });
    }
  }

  /**
   * Starts a machine with new firmware settings. It tries to boot the disks in their order.
   * @param options.lan a network namespace with the bridge `br0`
   */
  static async start(directory: string, disks: Disk[], { runsCeph = false, lan = "" } = {}) {
    const [variables, port] = [join(directory, "variables.fd"), await freePort()];
    copyFileSync(join(usr, "share/OVMF/OVMF_VARS_4M.ms.fd"), variables);
    if (lan) {
      const plug = "ip link show pc || { ip tuntap add pc mode tap && ip link set pc up master br0; }";
      await run("ip", ["netns", "exec", lan, "sh", "-c", plug]);
    }
    const cable = lan
      ? "tap,ifname=pc,script=no,downscript=no"
      : `user,restrict=on,hostfwd=tcp:127.0.0.1:${port}-:22`;
    const [program = "", ...args] = [
      ...(lan ? ["setpriv", "--pdeathsig", "KILL", "nsenter", `--net=/run/netns/${lan}`] : []),
      ...unpackedQemu(),
      ...(runsCeph ? instructionClockArguments() : acceleratorArguments("tcg")),
      ...["-machine", "q35,smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on", "-m", "3072"],
      ...["-drive", `if=pflash,format=raw,readonly=on,file=${usr}/share/OVMF/OVMF_CODE_4M.ms.fd`],
      ...["-drive", `if=pflash,format=raw,file=${variables}`],
      ...["-netdev", `${cable},id=lan`],
      ...["-device", "e1000e,netdev=lan,romfile=", "-device", "qemu-xhci"],
      ...["-display", "none", "-serial", "stdio", "-monitor", `unix:${directory}/monitor,server=on,wait=off`],
      ...disks.flatMap(deviceArguments),
    ];
    // A member with peers runs in real time, so it must win against them for the processors.
    const qemu = spawn(program, args, { detached: lan !== "" });
    if (lan) await setSessionNice(qemu.pid ?? 0, -10);
    return new UefiMachine(qemu, directory, port);
  }

  /** Waits for a text on the console, and returns what came before it. */
  async sees(text: string): Promise<string> {
    const hasEnded = () =>
      this.#qemu.exitCode !== null || this.#unread.includes("The installation has stopped");
    await waitUntil(
      `the text "${text}"`,
      async () => this.#unread.includes(text) || hasEnded() || undefined,
      {
        deadlineMs: 1_500_000,
        intervalMs: 20,
      },
    );
    const at = this.#unread.indexOf(text);
    if (at < 0) throw new Error(`The console did not show "${text}":\n${this.#unread.slice(-3000)}`);
    const before = this.#unread.slice(0, at);
    this.#unread = this.#unread.slice(at + text.length);
    return before.replaceAll("\r", "");
  }

  async answers(prompt: string, line: string): Promise<string> {
    const before = await this.sees(prompt);
    this.#qemu.stdin.write(`${line}\r`);
    return before;
  }

  /** Runs a command as root with the key `id` in the machine's directory, as soon as the SSH server answers. */
  async ssh(command: string): Promise<string> {
    const options = [
      "StrictHostKeyChecking=no",
      "UserKnownHostsFile=/dev/null",
      "BatchMode=yes",
      "ConnectTimeout=30",
    ];
    const args = ["-F", "none", "-i", join(this.#directory, "id"), "-p", `${this.#port}`];
    const attempt = (line: string) =>
      capture(
        ...unpacked("bin/ssh", [...args, ...options.flatMap((one) => ["-o", one]), "root@127.0.0.1", line]),
        {
          deadlineMs: 1_500_000,
        },
      );
    await waitUntil("the SSH server", async () => (await attempt("true")).exitCode === 0 || undefined, {
      deadlineMs: 900_000,
      intervalMs: 3000,
    });
    const { exitCode, stdout, stderr } = await attempt(command);
    if (exitCode !== 0) throw new Error(`${command} exited with ${exitCode}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Keeps a picture of the screen, if MICROCEPH_SCREENSHOTS names a directory. */
  async picture(name: string): Promise<void> {
    const directory = process.env.MICROCEPH_SCREENSHOTS;
    if (directory === undefined) return;
    await this.monitor(`screendump ${resolve(directory, name)}.png -f png`);
  }

  /** Presses Alt+F2, and types a line on the keyboard. */
  async typeInShell(line: string): Promise<void> {
    const keys: Record<string, string> = {
      " ": "spc",
      "-": "minus",
      "/": "slash",
      ";": "semicolon",
      ">": "shift-dot",
      S: "shift-s",
    };
    const typed = ["alt-f2", ...[...line].map((character) => keys[character] ?? character), "ret"];
    await this.monitor(...typed.map((key) => `sendkey ${key}`));
  }

  /** Runs commands of QEMU's monitor. */
  async monitor(...commands: string[]): Promise<void> {
    const monitor = connect(join(this.#directory, "monitor"));
    monitor.write(`${commands.join("\n")}\ninfo status\n`);
    for await (const line of createInterface(monitor)) if (line.includes("VM status")) break;
    monitor.destroy();
  }

  async powersOff(): Promise<void> {
    if (this.#qemu.exitCode === null && this.#qemu.signalCode === null) await once(this.#qemu, "exit");
  }

  /** Cuts the power. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#qemu.kill("SIGKILL");
    await this.powersOff();
  }
}
