// The cluster's name and services, as a client with Avahi sees them. The tests run in order.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { NameReport } from "#features/access/lan-name/contract.ts";
import { startAvahi } from "#test/lab/support/avahi.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { askForAddress, browsedServices } from "#test/lab/support/lan-client.ts";
import { addUser } from "#test/lab/support/smb-client.ts";

const client = "n4";

labSuite("the cluster's name on the network", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const ip = { n1: "", n2: "", n3: "" };
  const spare = (host: number): string => ip.n1.replace(/\d+$/, String(host));

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const name = async (line: string): Promise<NameReport> =>
    JSON.parse(await run(`name ${line} --format json`));
  const shell = async (node: string, script: string): Promise<string> =>
    (await lab.exec(node, ["sh", "-c", script])).stdout.trim();
  const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 45_000, interval: 1000 });
  const resolved = (host: string): Promise<string> => shell(client, `avahi-resolve -4 -n ${host} | cut -f2`);
  // avahi-browse may never end if a service disappears while it is being resolved.
  const browsed = async (type: string): Promise<string[]> =>
    browsedServices(await shell(client, `timeout 8 avahi-browse -rtp ${type}`));

  beforeAll(async () => {
    lab = await Lab.up("lan-name", { nodes: 3 });
    cluster = new LabCluster(lab);
    await lab.add(client, { bare: true });
    await Promise.all([cluster.formedWithDisks(trio), startAvahi(lab, client), startAvahi(lab, "n1")]);
    for (const node of ["n1", "n2", "n3"] as const) ip[node] = (await lab.node(node)).ip;
  });
  afterAll(() => lab?.down());

  it("resolves without any setup, beside the Avahi of the announcing member", async () => {
    await soon(() => resolved("microceph.local")).toBe(ip.n1);
    expect(await resolved("n1.local")).toBe(ip.n1);
    expect(await browsed("_https._tcp")).toEqual([]);
    expect((await cluster.cli("n1", "name", "set", "n2")).stderr).toContain(
      "n2.local is the name of a member",
    );
  });

  it("leaves a name to the device that has it, and reports that", async () => {
    await shell(client, `setsid avahi-publish -aR printer.local ${spare(99)} >/dev/null 2>&1 &`);
    await soon(() => resolved("printer.local")).toBe(spare(99));
    expect(await name("set printer")).toMatchObject({ name: "printer-2.local", requested: "printer.local" });
    expect([await resolved("printer.local"), await resolved("printer-2.local")]).toEqual([spare(99), ip.n1]);
    const codes = async (): Promise<string[]> =>
      (await lab.cephStatus("n3")).conditions.map(({ code }) => code);
    await soon(codes).toContain("NAME_CONFLICT");
    expect(await name("set nas")).toMatchObject({ state: "announced", name: "nas.local", warnings: [] });
    await soon(codes).not.toContain("NAME_CONFLICT");
  });

  it("announces the page, S3 and each NFS export where they are served", async () => {
    expect(await run("ui")).toContain("https://nas.local:7445/#login=");
    await Promise.all([
      run("enable rgw --target n2 --port 8080"),
      run("fs create files")
        .then(() => run("nfs export create /photos --fs files --client *"))
        .then(() => run("enable nfs --cluster-id share --target n3")),
    ]);
    await soon(() => browsed("_s3._tcp")).toEqual([`nas nas.local ${ip.n2}:8080 "scheme=http"`]);
    await soon(() => browsed("_https._tcp")).toEqual([`nas nas.local ${ip.n2}:7445 "path=/"`]);
    await soon(() => browsed("_nfs._tcp")).toEqual([
      expect.stringMatching(`^nas /photos nas-\\w{6}.local ${ip.n3}:2049 "path=/photos"$`),
    ]);
    expect(await run("name show")).toContain("nas.local (announced by n2)");
  });

  it("serves buckets below a domain, still serves the other names, and certifies the page", async () => {
    const get = (host: string): Promise<string> =>
      shell(client, `curl -s --noproxy '*' -H 'Host: ${host}:8080' http://${ip.n2}:8080/`);
    expect(await get("photos.nas.example")).toContain("ListAllMyBucketsResult");
    await run("name set --domain nas.example");
    expect(await get("photos.nas.example")).toContain("NoSuchBucket");
    for (const host of ["nas.example", "nas.local", "n2", "n2.local", ip.n2]) {
      expect(await get(host), host).toContain("ListAllMyBucketsResult");
    }
    const certified = `openssl s_client -connect ${ip.n3}:7445 </dev/null | openssl x509 -noout -ext subjectAltName`;
    await soon(() => shell(client, certified)).toMatch(/DNS:nas\.local,.*DNS:nas\.example/);
    await run("name set --domain none --skip-restart");
    expect(await run("cluster config list")).not.toContain("rgw_dns_name");
  });

  it("moves to a serving member when the announcing member is cut off, and keeps the name when it returns", async () => {
    expect(await resolved("nas.local")).toBe(ip.n2);
    await lab.cut("n2");
    // Both waits are far shorter than the lifetimes of the cached records.
    await soon(() => resolved("nas.local")).toBe(ip.n3);
    await soon(() => shell(client, "avahi-browse -tp _s3._tcp")).toBe("");
    await lab.heal();
    await soon(() => askForAddress(lab, client, "nas.local")).toMatchObject([
      { from: ip.n2, address: ip.n2 },
    ]);
    await soon(() => name("show")).toMatchObject({ state: "announced", name: "nas.local", warnings: [] });
  });

  it("resolves to the virtual IP, even while microcephd is dead on the host that holds it", async () => {
    const vip = spare(100);
    await run(`enable ingress --vip ${vip}/24 --target n2 --count 1`);
    await soon(() => browsed("_s3._tcp")).toEqual([`nas nas.local ${vip}:80 "scheme=http"`]);
    await lab.kill("n2", "daemon");
    await soon(() => askForAddress(lab, client, "nas.local")).toMatchObject([{ from: ip.n3, address: vip }]);
  });

  it("announces SMB to Finder, Time Machine and Windows at the virtual IP", async () => {
    await lab.start("n2");
    await cluster.formed(trio, minutes(1));
    await addUser(lab, "n1", "alice");
    expect(await run("share create macs --time-machine --fs backups")).toContain("smb://nas.local/macs");
    await soon(() => browsed("_smb._tcp")).toEqual([`nas nas.local ${spare(100)}:445`]);
    await soon(() => browsed("_adisk._tcp")).toEqual([expect.stringContaining('"dk0=adVN=macs,adVF=0x82"')]);
    await soon(() => name("show")).toMatchObject({ windows: true, warnings: [] });
  });

  it("withdraws everything when it is disabled", async () => {
    expect(await shell(client, "avahi-browse -tp _nfs._tcp")).not.toBe("");
    expect(JSON.parse(await run("disable name --format json"))).toMatchObject({ state: "off", services: [] });
    await soon(() => shell(client, "avahi-browse -tp _nfs._tcp")).toBe("");
    expect(await askForAddress(lab, client, "nas.local")).toEqual([]);
  });
});
