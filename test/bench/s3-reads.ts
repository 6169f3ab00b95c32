// Reads of a small object on one connection, against a second gateway of the same cluster that is tuned by hand.
import type { S3User } from "#features/access/s3/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";
import { median } from "./figures.ts";

const reads = 500;
const objectBytes = 4096;
const referencePorts = { http: 8080, https: 8443 };

async function prepare(lab: Lab): Promise<Comparison[]> {
  const sh = (node: string, script: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", script], minutes(5));
  await lab.add("n2", { bare: true });
  const { ip } = await lab.node("n1");
  const vip = ip.replace(/\d+$/, "100");
  const tls = `ssl_port=${referencePorts.https} ssl_certificate=/run/s3.crt ssl_private_key=/run/s3.key`;
  await sh(
    "n1",
    `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -keyout /run/s3.key -out /run/s3.crt
    microceph cluster bootstrap; microceph disk add loop,2G,1
    microceph enable rgw --port 80 --ssl-certificate /run/s3.crt --ssl-private-key /run/s3.key
    microceph enable ingress --vip ${vip} --target n1
    TCMALLOC_MAX_TOTAL_THREAD_CACHE_BYTES=134217728 setsid radosgw -f -n client.admin --log-file=/run/reference.log \
      '--rgw-frontends=beast port=${referencePorts.http} ${tls} tcp_nodelay=1' </dev/null >/dev/null 2>&1 &`,
  );
  const { keys }: S3User = JSON.parse(await sh("n1", "microceph s3 user add bench --format json"));
  const curl = `curl -sSfk --http1.1 --aws-sigv4 aws:amz:default:s3 --user '${keys[0]?.access_key}:${keys[0]?.secret_key}'`;
  const put = `${curl} -X PUT http://${ip}:${referencePorts.http}/bench`;
  await lab.waitFor("the reference gateway", () => sh("n2", put), { ...minutes(1), everyMs: 1000 });
  await sh(
    "n2",
    `head -c ${objectBytes} /dev/urandom | ${put}/small -H 'Content-Type: text/plain' --data-binary @-`,
  );

  async function medianMs(endpoint: string): Promise<number> {
    const urls = `'${endpoint}/bench/small?turn=[1-${reads}]'`;
    const times = await sh(
      "n2",
      `${curl} --fail-early -w '%{stderr}%{time_total}\\n' ${urls} 2>&1 >/dev/null`,
    );
    return median(times.trim().split("\n").map(Number)) * 1000;
  }
  return Object.entries(referencePorts).flatMap(([scheme, port]) =>
    Object.entries({ "a gateway": ip, "the virtual IP": vip }).map(([place, host]) => ({
      title: `${scheme.toUpperCase()} at ${place}`,
      unit: "ms",
      reference: "a hand-tuned gateway",
      aim: 1.2,
      ours: () => medianMs(`${scheme}://${host}`),
      theirs: () => medianMs(`${scheme}://${ip}:${port}`),
    })),
  );
}

export const bench: Bench = {
  name: "s3-reads",
  about: "reads of 4 KiB on one connection, at a gateway and at the virtual IP, against a hand-tuned gateway",
  runs: 7,
  warmUps: 1,
  async open() {
    const lab = await Lab.up("s3-reads", { nodes: 1 });
    try {
      return { comparisons: await prepare(lab), dispose: () => lab.down() };
    } catch (error) {
      await lab.down();
      throw error;
    }
  },
};
