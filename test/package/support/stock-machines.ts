// Stock Debian machines on one network: containers with systemd, which share only the kernel with this machine.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { checkout } from "../../../scripts/lab/layout.ts";
import { capture, type RunResult, run } from "../../../scripts/lab/run.ts";
import { typeOn } from "./machine.ts";

const slow = { deadlineMs: 5 * 60_000 };
export const stockSubnet = "10.97.0";

export class StockMachine {
  readonly name: string;
  readonly address: string;
  readonly #root: string;
  readonly #namespace: string;
  readonly #cgroup: string;
  #unshare: ChildProcess | null = null;
  #off: Promise<void> = Promise.resolve();
  #init = "";

  constructor(name: string, address: string, root: string, namespace: string) {
    this.name = name;
    this.address = address;
    this.#root = root;
    this.#namespace = namespace;
    const hierarchy = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
    this.#cgroup = `${hierarchy}/${namespace}`;
  }

  async boot(): Promise<void> {
    this.#init = "";
    mkdirSync(this.#cgroup, { recursive: true });
    const unshare = "unshare --mount --pid --uts --ipc --cgroup --fork --kill-child";
    const script = `echo $$ >"$0/cgroup.procs"; exec nsenter --net="$1" ${unshare} sh "$2" "$3" "$4"`;
    const boot = join(checkout, "scripts/package/boot.sh");
    const args = [this.#cgroup, `/run/netns/${this.#namespace}`, boot, this.#root, this.name];
    this.#unshare = spawn("sh", ["-c", script, ...args], { stdio: "ignore" });
    // A machine may power itself off at any time.
    this.#off = once(this.#unshare, "exit").then(async () => {
      this.#unshare = null;
      await capture("find", [this.#cgroup, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";"]);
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

  /** Cut the power, or shut down in order. The machine may be off already. */
  async halt(how: "power cut" | "shutdown"): Promise<void> {
    if (this.#unshare !== null) {
      if (how === "shutdown") await this.type("systemctl poweroff");
      // Without a process 1, as during a boot that failed, `unshare --kill-child` ends the machine.
      else if (this.#init === "") this.#unshare.kill("SIGKILL");
      else await capture("sh", ["-c", 'kill -KILL "$0"', this.#init]);
    }
    await this.#off;
  }

  /** Resolves when the machine has gone off. */
  poweredOff(): Promise<void> {
    return this.#off;
  }

  /** Copy a file of this machine to a path on the stock machine. */
  put(file: string, path: string): void {
    cpSync(file, join(this.#root, path));
  }

  /** Type a command line as root. */
  type(line: string): Promise<RunResult> {
    return typeOn(this.#init, line);
  }

  /** The output of a command line that must succeed. */
  async ok(line: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.type(line);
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
  readonly namespace = `mcstock${process.pid}`;
  readonly directory = mkdtempSync(join(process.env.MICROCEPH_TRIAL ?? "/var/tmp", "microceph-stock-"));
  readonly #machines: StockMachine[] = [];

  static async create(): Promise<StockNetwork> {
    const network = new StockNetwork();
    await run("ip", ["netns", "add", network.namespace]);
    await ip(network.namespace, "link add br0 up type bridge mcast_snooping 0");
    return network;
  }

  /** Boot the next machine, `n1`, `n2` and so on, from a copy of a stock tree. */
  async add(tree: string): Promise<StockMachine> {
    const number = this.#machines.length + 1;
    const name = `n${number}`;
    const namespace = `${this.namespace}-${name}`;
    const root = join(this.directory, name);
    const machine = new StockMachine(name, `${stockSubnet}.${number}`, root, namespace);
    this.#machines.push(machine);
    await run("cp", ["-a", "--reflink=auto", tree, root], slow);
    writeFileSync(join(root, "etc/hostname"), `${name}\n`);
    writeFileSync(join(root, "etc/hosts"), `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
    writeFileSync(join(root, "etc/resolv.conf"), "");
    await run("ip", ["netns", "add", namespace]);
    await ip(this.namespace, `link add ${name} up master br0 type veth peer name lan0 netns ${namespace}`);
    await ip(namespace, `addr add ${machine.address}/24 dev lan0`);
    await ip(namespace, "link set lan0 up");
    await machine.boot();
    return machine;
  }

  async remove(): Promise<void> {
    for (const machine of this.#machines) {
      await machine.halt("power cut");
      await capture("ip", ["netns", "delete", `${this.namespace}-${machine.name}`]);
    }
    await capture("ip", ["netns", "delete", this.namespace]);
    await run("rm", ["-rf", "--one-file-system", this.directory], slow);
  }
}

function ip(namespace: string, command: string): Promise<string> {
  return run("ip", ["-n", namespace, ...command.split(" ")]);
}
