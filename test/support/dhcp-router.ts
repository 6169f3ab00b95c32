// A home router's DHCP server (dnsmasq), in a network namespace of its own on the bridge `br0` of a lab's switch.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, run } from "#scripts/lab/run.ts";

export interface RouterSettings {
  /** The first three bytes of a network with the prefix length 24. The router is at .254, and assigns .100 to .199. */
  readonly subnet: string;
  /** At least 120. */
  readonly leaseSeconds?: number;
  /** Further options of dnsmasq. Default: `--dhcp-authoritative`, as on a home router. */
  readonly options?: readonly string[];
}

export class DhcpRouter {
  readonly namespace: string;
  /** Everything that the server has logged, such as `DHCPACK(lan0) 10.97.0.140 02:…`. */
  readonly log: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), "dhcp-router-"));
  readonly #leaseFile = join(this.#directory, "leases");
  #server: ChildProcess | null = null;

  private constructor(namespace: string) {
    this.namespace = namespace;
  }

  /** Connects a router that is still switched off. */
  static async connect(switchNamespace: string): Promise<DhcpRouter> {
    const router = new DhcpRouter(`${switchNamespace}-router`);
    await run("ip", ["netns", "add", router.namespace]);
    const cable = `link add router up master br0 type veth peer name lan0 netns ${router.namespace}`;
    await run("ip", ["-n", switchNamespace, ...cable.split(" ")]);
    return router;
  }

  /** Switches the router on, or restarts it with other settings. */
  async start({
    subnet,
    leaseSeconds = 120,
    options = ["--dhcp-authoritative"],
  }: RouterSettings): Promise<void> {
    await this.stop();
    await this.#ip(`addr add ${subnet}.254/24 dev lan0`);
    await this.#ip("link set lan0 up");
    const dnsmasq = [
      ...["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--interface=lan0"],
      ...["--domain=lan", `--dhcp-range=${subnet}.100,${subnet}.199,${leaseSeconds}`],
      ...[`--dhcp-leasefile=${this.#leaseFile}`, ...options],
    ];
    const inTree = [join(checkout, "scripts/lab/in-tree.sh"), "--with-clients"];
    const inNamespace = ["setpriv", "--pdeathsig", "KILL", "ip", "netns", "exec", this.namespace];
    const server = spawn("sh", [...inTree, ...inNamespace, ...dnsmasq], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      createInterface({ input: server.stderr }).on("line", (line) => {
        this.log.push(line.replace(/^dnsmasq(-dhcp)?: /, ""));
        if (line.includes("IP range")) resolve();
      });
      server.on("close", () => reject(new Error(`dnsmasq exited:\n${this.log.slice(-5).join("\n")}`)));
    });
  }

  /** Switches the router off. The switch keeps working. */
  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    if (server !== null && server.exitCode === null && server.kill("SIGKILL")) await once(server, "exit");
    await this.#ip("addr flush dev lan0");
  }

  /** Call it while the router is off. */
  forgetLeases(): void {
    rmSync(this.#leaseFile, { force: true });
  }

  leases(): { mac: string; address: string; name: string }[] {
    return readFileSync(this.#leaseFile, "utf8")
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => {
        const [, mac = "", address = "", name = ""] = line.split(" ");
        return { mac, address, name };
      });
  }

  async remove(): Promise<void> {
    await this.stop().catch(() => undefined);
    await capture("ip", ["netns", "delete", this.namespace]);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #ip(command: string): Promise<string> {
    return run("ip", ["-n", this.namespace, ...command.split(" ")]);
  }
}
