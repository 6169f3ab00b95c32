// The names in the gateways' certificate, and S3 right after each command that restarts a gateway. Nothing is retried.
// n1 has the only gateway. The release 6fb8956 creates the authority.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { updateAllAtOnce, useVersion } from "#test/lab/support/released.ts";

const bucketHost = "photos.nas.example";

labSuite("the certificate of the S3 gateways", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let gateway = "";
  let authority = "";
  const spare = (host: number): string => gateway.replace(/\d+$/, String(host));
  const run = (node: string, line: string): Promise<string> => cluster.run(node, ...line.split(" "));

  /** The distinct results of requests to `address`, each as the host name, the HTTP status and curl's exit code. */
  const results = async (address: string, hosts: readonly string[], rounds = 1): Promise<string[]> => {
    const script = `cat >/run/ca.crt; for round in $(seq ${rounds}); do for host in ${hosts.join(" ")}; do
      curl -s -m 10 -o /dev/null --noproxy '*' --cacert /run/ca.crt --connect-to ::${address}:443 \
        -w "$host %{http_code} %{exitcode}\\n" https://$host/; done; sleep 0.5; done`;
    const { stdout } = await lab.exec("n2", ["sh", "-c", script], { ...minutes(2), input: authority });
    return [...new Set(stdout.trim().split("\n"))];
  };
  /** The requests span more than the ten seconds between two runs of the reconcilers. */
  const expectSteady = async (address: string): Promise<void> => {
    expect
      .soft(await results(address, [address, bucketHost], 22))
      .toEqual([`${address} 200 0`, `${bucketHost} 404 0`]);
  };

  beforeAll(async () => {
    useVersion("6fb8956");
    try {
      lab = await Lab.up("s3-certificates", { nodes: 1, admission: "approve" });
      cluster = new LabCluster(lab);
      gateway = (await lab.node("n1")).ip;
      await cluster.bootstrappedWithDisks(["n1"]);
      await run("n1", "name set --domain nas.example --skip-restart");
      await run("n1", "enable rgw --https");
      authority = await run("n1", "certificate authority");
    } finally {
      useVersion("current");
    }
    await updateAllAtOnce(lab, ["n1"]);
    await lab.add("n2");
    await run("n2", `cluster join ${(await run("n1", "cluster add n2")).trim()}`);
    await cluster.formed(["n1", "n2"], minutes(2));
    await run("n2", "waitready --timeout 60");
  });
  afterAll(() => lab?.down());

  it("gets the virtual IP and the wildcard from a released authority", async () => {
    await run("n2", `enable ingress --vip ${spare(200)} --target n1`);
    await expectSteady(spare(200));
    expect(await run("n2", "certificate authority")).toBe(authority);
  });

  it("has the members' names, but not localhost, as soon as the authority is replaced", async () => {
    authority = await run("n2", "certificate authority --replace");
    expect
      .soft(await results(gateway, ["n1", "n1.local", "localhost"]))
      .toEqual(["n1 200 0", "n1.local 200 0", "localhost 000 60"]);
    await expectSteady(spare(200));
  });

  it("serves from the moment that `disable ingress` returns", async () => {
    await run("n2", "disable ingress --all");
    await expectSteady(gateway);
  });

  it("serves from the moment that `enable ingress` returns", async () => {
    await run("n1", `enable ingress --vip ${spare(201)}`);
    await expectSteady(spare(201));
  });

  it("keeps the authority for a domain that it does not permit, and names the remedy", async () => {
    expect(await run("n1", "name set --domain other.example --skip-restart")).toMatch(
      /authority\s+--replace/,
    );
    expect(await run("n1", "certificate authority")).toBe(authority);
  });
});
