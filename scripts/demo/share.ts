import type { PlacedReport } from "#api/contract/services.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import type { UserRow } from "#features/access/users/contract.ts";
import type { DemoCluster } from "./cluster.ts";
import { hostsForFailover } from "./health.ts";
import type { Tell } from "./steps.ts";
import { fileName, type Storage } from "./storage.ts";
import { until } from "./until.ts";

const share = "documents";
const user = "alice";
/** Only the lab's hosts can reach the share. */
const password = "demo-password";

/** An SMB share of the demo's cluster. */
export class DemoShare implements Storage {
  readonly kind = "share";
  readonly #cluster: DemoCluster;
  /** Null if the cluster is too small for a failover. */
  readonly virtualIp: string | null;
  #address = "";

  constructor(cluster: DemoCluster) {
    this.#cluster = cluster;
    const hasFailover = cluster.nodes.length >= hostsForFailover;
    this.virtualIp = hasFailover ? `10.77.${cluster.lab.record().number}.100` : null;
  }

  /** Creates the user and the share unless they exist. */
  async create(tell: Tell): Promise<void> {
    const cluster = this.#cluster;
    const lacks = async (path: string, name: string): Promise<boolean> =>
      (await cluster.get<(UserRow | ShareRow)[]>("n1", path)).every((row) => row.name !== name);
    const addUser = ["user", "add", user];
    tell(`microceph ${addUser.join(" ")}`);
    if (await lacks("/1.0/users", user)) await cluster.microceph("n1", addUser, `${password}\n`);
    const create = ["share", "create", share, ...(this.virtualIp ? ["--vip", this.virtualIp] : ["--no-vip"])];
    tell(`microceph ${create.join(" ")}`);
    if (await lacks("/1.0/shares", share)) await cluster.microceph("n1", create);
  }

  /** Waits until the share is served, with a spare host if there can be one. Returns the serving host. */
  servingHost(): Promise<string> {
    return until("a gateway for the share", 240_000, async (waiting) => {
      const row = await this.#cluster.get<ShareRow>("n1", `/1.0/shares/${share}`);
      const [endpoint] = row.endpoints;
      waiting(endpoint?.problem ?? "no other host could take over");
      if (endpoint?.address == null || endpoint.problem !== null) return undefined;
      if (this.virtualIp !== null && !row.gateways_fail_over) return undefined;
      this.#address = endpoint.address;
      const { nodes } = await this.#cluster.get<PlacedReport>("n1", "/1.0/services/smb");
      return nodes.length === 1 && nodes[0]?.state === "placed" ? nodes[0].node : undefined;
    });
  }

  command(action: "put" | "get"): string[] {
    const transfer = action === "put" ? `put - ${fileName}` : `get ${fileName} -`;
    const options = ["--configfile=/dev/null", "--stderr", `--user=${user}%${password}`];
    return ["smbclient", `//${this.#address}/${share}`, ...options, "--command", transfer];
  }
}
