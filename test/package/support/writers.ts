import type { S3User } from "#features/access/s3/contract.ts";
import { type StockMachine, stockSubnet } from "./stock-machines.ts";

const virtualIp = `${stockSubnet}.100`;
const allProtocols = ["smb", "nfs", "s3"] as const;
type Protocol = (typeof allProtocols)[number];

export interface WriteReport {
  readonly acknowledged: number;
  /** The acknowledged files that are missing or have other contents. */
  readonly lost: readonly string[];
  /** The longest time between two acknowledged writes, including the writer's own pause of four seconds. */
  readonly longestGapSeconds: number;
}

async function enableS3(member: StockMachine): Promise<S3User["keys"][number] | undefined> {
  await member.ok("microceph enable rgw --target n1 --target n2 --port 8080");
  const user: S3User = JSON.parse(await member.ok("microceph s3 user add bob --format json"));
  return user.keys[0];
}

/** Stock clients that keep writing new files through SMB, NFS and S3 at the virtual IP, and can read them all back. */
export class Writers {
  static readonly packages = ["curl", "libnfs-utils", "smbclient"];
  readonly #client: StockMachine;
  readonly #protocols: readonly Protocol[];

  private constructor(client: StockMachine, protocols: readonly Protocol[]) {
    this.#client = client;
    this.#protocols = protocols;
  }

  /** Creates the SMB share through `member`, and the NFS share and the bucket if they are needed. */
  static async setUp(
    member: StockMachine,
    client: StockMachine,
    protocols: readonly Protocol[] = allProtocols,
  ): Promise<Writers> {
    await client.ok(`apt-get install -y --no-install-recommends ${Writers.packages.join(" ")}`);
    await member.ok(
      `echo 'a good password' | microceph user add alice && microceph share create photos --vip ${virtualIp}/24`,
    );
    // libnfs speaks only NFS 4.0.
    if (protocols.includes("nfs")) {
      await member.ok(`microceph enable nfs --cluster-id shares --follow-vip --v4-min-version 0 &&
        microceph share create builds --nfs --nfs-client '*'`);
    }
    const key = protocols.includes("s3") ? await enableS3(member) : undefined;
    await client.ok(`cat >protocols <<'END'
smb() { smbclient //${virtualIp}/photos -U 'alice%a good password' -c "$1"; }
s3() { curl -fsS --max-time 20 --aws-sigv4 aws:amz:default:s3 --user '${key?.access_key}:${key?.secret_key}' -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }
put_smb() { smb "put $1 $1"; }
get_smb() { smb "get $1 ../read"; }
put_nfs() { timeout 20 nfs-cp $1 "nfs://${virtualIp}/builds/$1?version=4"; }
get_nfs() { timeout 120 nfs-cat "nfs://${virtualIp}/builds/$1?version=4" >../read; }
put_s3() { s3 -T $1 http://${virtualIp}/bucket/$1; }
get_s3() { s3 -o ../read http://${virtualIp}/bucket/$1; }
END
cat >writer <<'END'
. /root/protocols; mkdir -p /root/sent; cd /root/sent
until [ -e ../stop ]; do
  name=$1-$(date +%s%N)
  head -c 200001 /dev/urandom >$name
  if put_$1 $name; then echo "$(date +%s) $name" >>../$1.acknowledged; else rm $name; fi
  sleep 4
done
END`);
    if (key !== undefined) await client.until(`. ./protocols; s3 -X PUT http://${virtualIp}/bucket`);
    return new Writers(client, protocols);
  }

  /** Resolves when each protocol has acknowledged a write. */
  async start(): Promise<void> {
    await this.#client.ok("rm -rf stop sent *.acknowledged");
    for (const protocol of this.#protocols)
      await this.#client.ok(`systemd-run --collect --unit writer-${protocol} sh /root/writer ${protocol}`);
    await this.#awaitWrites();
  }

  /** Waits for one more write through each protocol, stops the writers, and reads everything back. */
  async verify(): Promise<Record<string, WriteReport>> {
    await this.#awaitWrites();
    await this.#client.ok("touch stop");
    await this.#client.until("! systemctl is-active 'writer-*'");
    const reports: Record<string, WriteReport> = {};
    for (const protocol of this.#protocols) reports[protocol] = await this.#report(protocol);
    return reports;
  }

  async #awaitWrites(): Promise<void> {
    await this.#client.ok("touch now");
    for (const protocol of this.#protocols) {
      // If no write succeeds, the error shows the writer's processes and its last messages.
      const details = `systemctl status --lines 20 writer-${protocol}`;
      await this.#client.until(`[ ${protocol}.acknowledged -nt now ] || { ${details}; false; }`, 240);
    }
  }

  async #report(protocol: Protocol): Promise<WriteReport> {
    const lost = await this.#client.ok(`. ./protocols; cd sent
      for name in $(cut -d ' ' -f 2 ../${protocol}.acknowledged); do
        rm -f ../read; { get_${protocol} $name && cmp $name ../read; } >&2 || echo $name
      done`);
    const times = (await this.#client.ok(`cut -d ' ' -f 1 ${protocol}.acknowledged`))
      .trim()
      .split("\n")
      .map(Number);
    return {
      acknowledged: times.length,
      lost: lost.split("\n").filter((name) => name !== ""),
      longestGapSeconds: Math.max(...times.map((time, index) => time - (times[index - 1] ?? time))),
    };
  }
}
