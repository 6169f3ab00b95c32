import { expect } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { signedCurl } from "#test/lab/support/backup-data.ts";
import { OwnerFiles, password } from "./owner-files.ts";
import { type StockMachine, stockSubnet } from "./stock-machines.ts";

export const virtualIp = `${stockSubnet}.100`;

/** An owner's files in the share `family`, objects and images, with checksums that are kept outside the cluster. */
export class OwnerData extends OwnerFiles {
  readonly #objects = new Map<string, string>();
  readonly #images = new Map<string, string>();
  readonly #client: StockMachine;
  readonly #curl: string;

  private constructor(client: StockMachine, { keys }: S3User) {
    super(client, virtualIp);
    this.#client = client;
    this.#curl = `${keys.map(signedCurl).join()} --max-time 120`;
  }

  /** Creates the share, a bucket and a pool. The client needs smbclient and curl. */
  static async create(member: StockMachine, client: StockMachine): Promise<OwnerData> {
    await member.ok(`set -e; echo '${password}' | microceph user add bob
      microceph share create family --vip ${virtualIp}/24; microceph enable rgw --port 8080; microceph pool create images`);
    const user: S3User = JSON.parse(await member.ok("microceph s3 user add app --format json"));
    await member.ok("microceph s3 bucket create docs --owner app");
    return new OwnerData(client, user);
  }

  /** Stores a directory, an object and an image of this name, with random contents. */
  async write(member: StockMachine, name: string): Promise<void> {
    const bucket = await this.#untilServed(member);
    await this.writeFiles(name);
    const upload = `${this.#curl} -T ${name}/video.bin ${bucket}/${name} && sha256sum <${name}/video.bin`;
    this.#objects.set(name, await this.#client.ok(upload));
    const image = `head -c 5M /dev/urandom >image && rbd import --no-progress image images/${name} && sha256sum <image`;
    this.#images.set(name, await member.ok(image));
  }

  /** Reads everything once. Only the connection to a gateway is tried again, so wrong data always fails. */
  async check(member: StockMachine): Promise<void> {
    const bucket = await this.#untilServed(member);
    await this.checkFiles();
    for (const [name, checksum] of this.#objects) {
      const read = await this.#client.ok(`${this.#curl} -o object ${bucket}/${name} && sha256sum <object`);
      expect(read, `the object ${name}`).toBe(checksum);
    }
    for (const [name, checksum] of this.#images) {
      const read = await member.ok(`rbd export --no-progress images/${name} - >image && sha256sum <image`);
      expect(read, `the image ${name}`).toBe(checksum);
    }
  }

  /** Waits until the S3 gateway answers, and returns the bucket's URL. */
  async #untilServed(member: StockMachine): Promise<string> {
    await member.until("microceph s3 user key app --format json >app.json && grep -q http app.json", 300);
    const { endpoints }: S3User = JSON.parse(await member.ok("cat app.json"));
    await this.#client.until(`${this.#curl} ${endpoints[0]}`, 300);
    return `${endpoints[0]}/docs`;
  }
}
