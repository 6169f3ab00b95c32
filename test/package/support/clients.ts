import { expect } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { type StockMachine, stockSubnet } from "./stock-machines.ts";

export const isHealthy = "timeout 20 ceph health | grep -q HEALTH_OK && ceph osd stat | grep -q '3 up'";
const virtualIp = `${stockSubnet}.100`;

/** Data that was stored through S3, NFS and RBD, and the stock clients that read it back. */
export class Clients {
  static readonly packages = ["curl", "libnfs-utils"];
  readonly #machine: StockMachine;
  readonly #curl: string;
  readonly #share: string;

  private constructor(machine: StockMachine, { keys: [key] }: S3User, nfsHost: string) {
    this.#machine = machine;
    const signing = `--aws-sigv4 aws:amz:default:s3 --user '${key?.access_key}:${key?.secret_key}'`;
    this.#curl = `curl -fsS --max-time 60 ${signing} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'`;
    this.#share = `nfs://${nfsHost}/files`;
  }

  /** Enable the gateways through `member`, and store a sample through each of them from `client`. */
  static async setUp(
    member: StockMachine,
    client: StockMachine,
    { addS3User = "s3 user add" } = {},
  ): Promise<Clients> {
    await client.ok(`apt-get install -y --no-install-recommends ${Clients.packages.join(" ")}`);
    // libnfs speaks only NFS 4.0.
    await member.ok(`set -e
      microceph enable rgw --target n1 --target n2 --port 8080
      microceph enable ingress --vip ${virtualIp} --target n1 --target n2
      microceph fs create files
      microceph enable nfs --cluster-id share --v4-min-version 0 --target ${member.name}
      microceph nfs export create /files --fs files --client '*'
      microceph pool create images`);
    const user = JSON.parse(await member.ok(`microceph ${addS3User} alice --format json`));
    const clients = new Clients(client, user, member.address);
    await client.ok("head -c 3000000 /dev/urandom >sample && rbd import --no-progress sample images/sample");
    await client.until(`${clients.#curl} -X PUT http://${virtualIp}/bucket`);
    await client.until(clients.writeCommand("s3", "sample"));
    await client.until(clients.writeCommand("nfs", "sample"));
    return clients;
  }

  /** A command line that stores the sample under a name. */
  writeCommand(protocol: "s3" | "nfs", name: string): string {
    return protocol === "s3"
      ? `${this.#curl} -T sample http://${virtualIp}/bucket/${name}`
      : `timeout 120 nfs-cp sample "${this.#share}/${name}?version=4"`;
  }

  /** A command line that prints what is stored under a name. */
  readCommand(protocol: "s3" | "nfs", name: string): string {
    return protocol === "s3"
      ? `${this.#curl} http://${virtualIp}/bucket/${name}`
      : `timeout 120 nfs-cat "${this.#share}/${name}?version=4"`;
  }

  async check(): Promise<void> {
    // Only a read that fails is tried again. The first data that arrives must be right.
    for (const protocol of ["s3", "nfs"] as const) {
      await this.#machine.until(`${this.readCommand(protocol, "sample")} >sample.${protocol}`);
      await this.#machine.ok(`cmp sample.${protocol} sample`);
    }
    expect(await this.#machine.ok("rbd export --no-progress images/sample - | cmp - sample")).toBe("");
  }
}
