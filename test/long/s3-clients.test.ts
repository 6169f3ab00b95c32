// Ordinary S3 clients and bucket policies, at the gateways and at the virtual IP. n1 has a gateway and the ingress, n2
// has only a gateway, and n3 is the client. Real Ceph.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { daemonSteps } from "#scripts/lab/node-steps.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { failedS3Clients, libraryScript, type S3Target } from "#test/lab/support/s3-clients.ts";
import { gatewayFault } from "#version/program-support.ts";

const caFile = "/run/s3.crt";
const soon = { timeout: 60_000, interval: 1000 };

labSuite("S3 clients", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let at: Record<"n1" | "n2" | "vip" | "included" | "excluded", string>;
  let key: Pick<S3Target, "accessKey" | "secretKey">;

  const sh = (node: string, script: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", script], minutes(3));
  const signed = (): string => `--aws-sigv4 aws:amz:default:s3 --user '${key.accessKey}:${key.secretKey}'`;
  const curl = `curl -s --max-time 10 --cacert ${caFile} -o /dev/null`;
  const hidden = async (): Promise<string[]> =>
    (await lab.cephStatus("n1")).conditions.flatMap(({ code, text }) =>
      code === "S3_CLIENTS_HIDDEN" ? text : [],
    );

  /** The distinct statuses of four requests, which the virtual IP distributes over the gateways. */
  async function statuses(from: string, url: string, options = ""): Promise<string> {
    const request = `${curl} -w '%{http_code}\\n' --interface ${from} ${options} ${url} || true`;
    return (await sh("n3", `for turn in 1 2 3 4; do ${request}; done | sort -u | xargs`)).trim();
  }

  async function expectPolicies(host: string): Promise<void> {
    const names = ["X-Forwarded-For", "x_forwarded_for", "X-Real-IP", "Remote-Addr", "REMOTE_ADDR"];
    const forged = `${names.map((name) => `-H '${name}: ${at.included}'`).join(" ")} -H 'Forwarded: for=${at.included}'`;
    for (const url of ["http", "https"].flatMap((scheme) => [
      `${scheme}://${host}/allow`,
      `${scheme}://${host}/deny`,
    ])) {
      expect.soft(await statuses(at.included, url), url).toBe("200");
      expect.soft(await statuses(at.excluded, url), url).toBe("403");
      expect.soft(await statuses(at.excluded, url, forged), `${url}, forged`).toBe("403");
    }
  }

  beforeAll(async () => {
    lab = await Lab.up("s3-clients", { nodes: 2, steps: true });
    cluster = new LabCluster(lab);
    await Promise.all([cluster.bootstrappedWithDisks(["n1", "n2"]), lab.add("n3", { bare: true })]);
    const [n1 = "", n2 = "", included = ""] = (await lab.status()).nodes.map(({ ip }) => ip);
    const address = (last: number): string => n1.replace(/\d+$/, String(last));
    at = { n1, n2, included, vip: address(60), excluded: address(200) };
    await sh(
      "n1",
      `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -keyout /run/s3.key -out ${caFile} -days 90 \
        -addext subjectAltName=IP:${n1},IP:${n2},IP:${at.vip}
      microceph enable rgw --count 2 --port 80 --ssl-certificate ${caFile} --ssl-private-key /run/s3.key
      microceph enable ingress --vip ${at.vip} --target n1`,
    );
    await lab.run("n3", ["tee", caFile], { input: await sh("n1", `cat ${caFile}`) });
    await sh("n3", `ip address add ${at.excluded}/24 dev eth0`);
    const { keys }: S3User = JSON.parse(await sh("n1", "microceph s3 user add alice --format json"));
    key = { accessKey: keys[0]?.access_key ?? "", secretKey: keys[0]?.secret_key ?? "" };

    // The permitted network includes the members and the virtual IP. A gateway that knew no address would ignore Deny.
    const network = { "aws:SourceIp": `${address(0)}/26` };
    const policies = {
      allow: [{ Effect: "Allow", Condition: { IpAddress: network } }],
      deny: [{ Effect: "Allow" }, { Effect: "Deny", Condition: { NotIpAddress: network } }],
    };
    for (const [bucket, rules] of Object.entries(policies)) {
      const scope = { Principal: "*", Action: "s3:ListBucket", Resource: `arn:aws:s3:::${bucket}` };
      const policy = JSON.stringify({
        Version: "2012-10-17",
        Statement: rules.map((rule) => ({ ...scope, ...rule })),
      });
      const put = `${curl} -Sf ${signed()} -X PUT http://${n2}/${bucket}`;
      await sh("n3", `${put}; ${put}?policy= -H 'Content-Type: application/json' --data '${policy}'`);
    }
  });
  afterAll(() => lab?.down());

  it.each(["vip", "n1", "n2"] as const)("are judged by their own address at %s", async (place) => {
    await expectPolicies(at[place]);
    expect(await hidden()).toEqual([]);
  });

  it("cost no start of nft while a host without NAT checks its relay", async () => {
    const starts = (): number =>
      daemonSteps(lab.hosts.node("n2").files).filter(({ name }) => name === "start nft").length;
    // The relay's own probes are the only connections from the loopback interface to its port.
    const rule = "iif lo tcp dport 7300 tcp flags == syn counter";
    await sh("n2", `nft 'table ip probes { chain input { type filter hook input priority 0; ${rule}; }; }'`);
    const before = starts();
    expect(before).toBeGreaterThan(0);
    await expect.poll(() => sh("n2", "nft list table ip probes"), soon).toMatch(/packets [2-9]/);
    await sh("n2", "nft delete table ip probes");
    expect(starts()).toBe(before);
  });

  it("cannot name another address to a relay, even from a member", async () => {
    const request = `${curl} -w '%{http_code}' --haproxy-clientip ${at.included} http://${at.n2}:7300/allow || true`;
    for (const node of ["n1", "n3"]) expect(await sh(node, request)).toBe("000");
  });

  it("keep their address, and lose no upload, while a gateway refuses connections", async () => {
    const rule = `iif lo ip saddr { ${at.included}, ${at.excluded} } tcp dport { 80, 443 } reject with tcp reset`;
    await sh("n2", `nft 'table ip refuse { chain input { type filter hook input priority 0; ${rule}; }; }'`);
    try {
      await expectPolicies(at.vip);
      await sh("n3", "head -c 500K /dev/urandom >/run/large");
      const upload = `${signed()} -X PUT -H 'Content-Type: text/plain' --data-binary @/run/large`;
      expect(await statuses(at.included, `http://${at.vip}/allow/large`, upload)).toBe("200");
    } finally {
      await sh("n2", "nft delete table ip refuse");
    }
  });

  it.each([
    ["http", "n1"],
    ["https", "n1"],
    ["http", "vip"],
    ["https", "vip"],
  ] as const)("work by %s at %s", async (scheme, place) => {
    const target = { ...key, endpoint: `${scheme}://${at[place]}`, bucket: `${scheme}-${place}`, caFile };
    expect(
      await failedS3Clients((script) => lab.exec("n3", ["sh", "-c", script], minutes(1)), target),
    ).toEqual([]);
  });

  it.each(["http", "https"])("can upload by %s as the notice about Content-Type advises", async (scheme) => {
    const version = /\d+\.\d+\.\d+/.exec(await sh("n1", "radosgw --version"))?.[0] ?? "";
    const isFaulty = gatewayFault(version) !== undefined;
    const target = { ...key, endpoint: `${scheme}://${at.vip}`, bucket: `uploads-${scheme}`, caFile };
    expect(JSON.parse(await sh("n3", libraryScript("uploads", target)))).toMatchObject({
      presignedWithoutType: "stored",
      presignedWithSignedType: "stored",
      minioPutObject: "stored",
      minioInParts: "stored",
      presignedWithType: isFaulty ? "denied" : "stored",
      minioFPutObject: isFaulty ? "denied" : "stored",
      ...(Number.parseInt(version, 10) >= 20 && { presignedWithAddedAcl: "denied" }),
    });
  });

  it("avoid a gateway whose relay fails, which is reported, and a deleted routing rule is added again", async () => {
    await sh("n1", "ip rule flush table 7300");
    await sh("n2", "ip rule add priority 1 from 127.0.0.1 prohibit");
    await expect.poll(hidden, soon).toEqual([expect.stringContaining("gateway on n2")]);
    await expect.poll(() => sh("n1", "ip rule"), soon).toContain("sport 443");
    await expectPolicies(at.vip);
    await sh("n2", "ip rule del priority 1");
    await expect.poll(hidden, soon).toEqual([]);
  });

  it("are served while a firewall blocks the relays' port, which an incident reports", async () => {
    const block = `nft 'table ip block { chain input { type filter hook input priority 0; ip daddr != 127.0.0.1 tcp dport 7300 drop; }; }'`;
    try {
      await sh("n2", block);
      await expect.poll(hidden, soon).toEqual([expect.stringContaining("relay on n2,")]);
      await expectPolicies(at.vip);
      await sh("n1", block);
      await expect.poll(hidden, soon).toEqual([expect.stringContaining("relay on n1 and n2,")]);
      for (const scheme of ["http", "https"])
        await expect.poll(() => statuses(at.included, `${scheme}://${at.vip}/allow`), soon).toBe("200");
      expect.soft(JSON.stringify((await lab.cephStatus("n2")).incidents)).toContain("port 7300");
    } finally {
      for (const node of ["n1", "n2"]) await sh(node, "nft 'add table ip block; delete table ip block'");
    }
    await expect.poll(hidden, soon).toEqual([]);
    await expect.poll(() => statuses(at.excluded, `http://${at.vip}/allow`), soon).toBe("403");
  });

  it("keep their address on hosts that masquerade it, also after a reload of the firewall", async () => {
    const chain = `type nat hook postrouting priority 100; ip saddr ${at.excluded} masquerade`;
    for (const node of ["n1", "n2"])
      await sh(node, `nft 'flush ruleset; table ip vpn { chain out { ${chain}; }; }'`);
    for (const node of ["n1", "n2"])
      await expect
        .poll(() => sh(node, "nft list ruleset"), soon)
        .toContain("ip daddr 127.0.0.1 ip saddr != 127.0.0.1 tcp dport 443 notrack");
    await expectPolicies(at.vip);
  });

  it("need no relay and no routing rule once the virtual IP is removed", async () => {
    const traces = (): Promise<string> => sh("n2", "ip rule; nft list tables; ps -eo user,comm");
    expect(await traces()).toMatch(/lookup 7300.*haproxy/s);
    await sh("n1", "microceph disable ingress --all");
    await expect.poll(traces, soon).not.toMatch(/lookup 7300|microceph-relay|haproxy/);
  });
});
