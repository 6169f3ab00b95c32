// What MicroCeph's clients and S3 clients see of the gateways in a lab.
import { join } from "node:path";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

export interface Reply {
  readonly status: number;
  readonly error: string;
}

export interface Pair {
  readonly ssl_certificate: string;
  readonly ssl_private_key: string;
}

const socket = join(nodeStateDir, "control.socket");

export class GatewayClients {
  readonly #lab: Lab;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  /** A request as MicroCeph's Go client sends it. The reply comes when the job has ended. */
  async send(node: string, line: string, body: object = {}): Promise<Reply> {
    const [method = "", path] = line.split(" ");
    const options = ["-s", "-A", "Go-http-client/1.1", "--unix-socket", socket, "-X", method, "--json", "@-"];
    const output = await this.#lab.run(
      node,
      ["curl", ...options, "-w", "\n%{http_code}", `http://localhost${path}`],
      {
        ...minutes(4),
        input: JSON.stringify(body),
      },
    );
    const lines = output.trim().split("\n");
    const status = Number(lines.pop());
    return { status, error: (JSON.parse(lines.join("\n")) as { error?: string }).error ?? "" };
  }

  /** A self-signed certificate with this common name, and its key, both in base64. */
  async pair(name: string): Promise<Pair> {
    const script = `cd $(mktemp -d); openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -keyout key -out crt 2>/dev/null
      base64 -w0 crt; echo; base64 -w0 key; rm key crt`;
    const [ssl_certificate = "", ssl_private_key = ""] = (
      await this.#lab.run("n1", ["sh", "-ec", script], minutes(1))
    ).split("\n");
    return { ssl_certificate, ssl_private_key };
  }

  /**
   * What answers at each of these ports of an address: `PORT:http`, or `PORT:NAME` with the common name of the
   * certificate. A port is left out unless a gateway answers there.
   */
  async served(address: string, ports: readonly number[], from = "n1"): Promise<string[]> {
    const script = `for port in ${ports.join(" ")}; do
      ask() { curl -skvI -m 10 --noproxy '*' $1://${address}:$port/ 2>&1; }
      if ask http | grep -qi '^x-amz-request-id'; then echo $port:http; continue; fi
      reply=$(ask https); echo "$reply" | grep -qi '^x-amz-request-id' || continue
      echo "$reply" | sed -n "s/^\\* *subject:.*CN *= */$port:/p"; done`;
    return (await this.#lab.run(from, ["sh", "-c", script], minutes(2))).split("\n").filter(Boolean);
  }

  /** The process ID of a node's gateway, which changes when the gateway restarts. */
  pid(node: string): number | undefined {
    return this.#lab.processes(node).find(({ args }) => args[0]?.endsWith("radosgw"))?.pid;
  }
}
