// The stand-in for GitHub as owners reach the real one: only by HTTPS, and with downloads that move to another host name.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:https";
import type { Server as Listener } from "node:net";
import { join } from "node:path";
import { run } from "#scripts/lab/run.ts";
import type { GithubStandIn } from "./github-stand-in.ts";
import type { StockMachine, StockNetwork } from "./stock-machines.ts";

const hostNames = ["forge.test", "assets.storage.test"] as const;

/** A socket stays in the network namespace in which it was opened, so a child process opens it and passes it on. */
async function listenIn({ namespace }: StockNetwork, address: string): Promise<Listener> {
  const script = `const server = net.createServer().listen(443, "${address}", () => process.send("", server, () => process.exit()))`;
  const child = spawn("ip", ["netns", "exec", namespace, process.execPath, "-e", script], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  const [, listener] = await once(child, "message", { signal: AbortSignal.timeout(60_000) });
  return listener;
}

export class PublicGithub {
  /** Each request so far, as `CLIENT HOST/PATH`. */
  readonly requests: string[] = [];
  readonly #server: Server;
  readonly #authority: string;
  readonly #address: string;

  private constructor(github: GithubStandIn, directory: string, address: string) {
    const [key, cert] = ["server.key", "server.crt"].map((name) => readFileSync(join(directory, name)));
    this.#authority = join(directory, "authority.crt");
    this.#address = address;
    this.#server = createServer({ key, cert }, (request, response) => {
      this.requests.push(`${request.socket.remoteAddress} ${request.headers.host}${request.url}`);
      github.handle(request, response);
    });
  }

  /** The network's bridge must have the address. */
  static async start(github: GithubStandIn, network: StockNetwork, address: string): Promise<PublicGithub> {
    const create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2";
    const script = `cd "$0"; ${create} -subj '/CN=Test authority' -keyout authority.key -out authority.crt
      ${create} -subj /CN=${hostNames[0]} -CA authority.crt -CAkey authority.key -keyout server.key -out server.crt \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=${hostNames.map((name) => `DNS:${name}`).join()}`;
    await run("sh", ["-ec", script, network.directory]);
    github.publicOrigins = [`https://${hostNames[0]}`, `https://${hostNames[1]}`];
    const started = new PublicGithub(github, network.directory, address);
    started.#server.listen(await listenIn(network, address));
    return started;
  }

  /** The machine resolves the host names from now on. It trusts the test authority once it has `ca-certificates`. */
  async connect(machine: StockMachine): Promise<void> {
    machine.put(this.#authority, "/usr/local/share/ca-certificates/test.crt");
    await machine.ok(`echo '${this.#address} ${hostNames.join(" ")}' >>/etc/hosts`);
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }
}
