// A cluster whose keys have the older type by choice, from the bootstrap to the rotation that ends the choice.

import { afterAll, beforeAll, expect, it } from "vitest";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { isBootstrapKey } from "#ceph/plan/key-renewal.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

async function keyTypes(cluster: LabCluster, node: string): Promise<unknown[]> {
  const { auth_dump } = await cluster.cephJson<{ auth_dump: { entity: string; key: string }[] }>(
    node,
    "auth",
    "ls",
  );
  // Ceph creates its bootstrap keys by itself, with the newer type. Nothing uses them.
  const used = auth_dump.filter(({ entity }) => !isBootstrapKey(entity));
  return [...new Set(used.map(({ key }) => cephKeyKind(key)))];
}

labSuite("three hosts that have formed a cluster with the newer key type", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const type = (node: string, line: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", line], minutes(6));

  beforeAll(async () => {
    lab = await Lab.up("cipher", { nodes: 3, admission: "approve" });
    cluster = new LabCluster(lab);
    await lab.waitFor("the formation", async () => (await lab.mesh("n1")).self.state !== "fresh", minutes(2));
  });
  afterAll(() => lab?.down());

  it("refuse the older type, and get it by following the advice", async () => {
    const refused = await lab.exec(
      "n1",
      ["microceph", "cluster", "bootstrap", "--default-cipher=aes"],
      minutes(3),
    );
    expect(refused.exitCode, refused.stderr).toBe(4);
    const advice = [...refused.stderr.replace(/\s+/g, " ").matchAll(/`([^`]+)`/g)].map(([, line]) => line);
    const [leave = "", reset = "", bootstrap = "", add = "", join = ""] = advice;
    for (const node of ["n3", "n2"]) await type(node, leave);
    await type("n1", reset);
    await type("n1", bootstrap);
    for (const node of ["n2", "n3"])
      await type(node, join.replace("TOKEN", (await type("n1", add.replace("NAME", node))).trim()));
    await type("n1", "microceph disk add loop,1G,1 --target all; ceph auth get-or-create client.later");
    await cluster.healthy("n1", minutes(3));
    expect(await keyTypes(cluster, "n2")).toEqual(["aes"]);
    expect(await type("n2", "microceph status")).not.toContain("To replace them");
  });

  it("keep it in an update", async () => {
    const plan = JSON.parse(await type("n2", "microceph cluster upgrade plan --format json"));
    expect(plan).toMatchObject({ older_keys: 0, older_clients: [] });
    await type("n2", "microceph cluster upgrade run");
    expect(await keyTypes(cluster, "n2")).toEqual(["aes"]);
  });

  it("change to the newer type when the keys are rotated", async () => {
    await type("n2", "ceph auth rm client.later; microceph cluster rotate-keys");
    expect(await keyTypes(cluster, "n2")).toEqual(["aes256k"]);
    expect(await cluster.cephJson("n2", "mon", "dump")).toMatchObject({
      auth_preferred_cipher: { name: "aes256k" },
      auth_service_cipher: { name: "aes256k" },
    });
    await lab.waitFor(
      "the mutes to end",
      async () => !(await type("n2", "ceph health")).includes("muted"),
      minutes(2),
    );
  });
});

labSuite("programs that choose the key type", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    lab = await Lab.up("cipher-api", { nodes: 2, admission: "closed" });
    cluster = new LabCluster(lab);
  });
  afterAll(() => lab?.down());

  const send = (node: string, method: string, path: string, body: object): Promise<string> =>
    lab.run(
      node,
      [
        ...["curl", "-sS", "--unix-socket", "/var/lib/microceph/control.socket", "-A", "Go-http-client/1.1"],
        ...["-X", method, "-d", JSON.stringify(body), `http://localhost${path}`],
      ],
      minutes(3),
    );

  it("get it from microcluster's bootstrap", async () => {
    const reply = await send("n1", "POST", "/core/control", {
      bootstrap: true,
      config: { DefaultCipher: "AES-128" },
    });
    expect(reply).toContain('"status_code":200');
    expect(await keyTypes(cluster, "n1")).toEqual(["aes"]);
  });

  it("get it from a deferred bootstrap, which then refuses the other type", async () => {
    await cluster.run("n2", "cluster", "bootstrap", "--defer-ceph");
    const bootstrap = (default_cipher: string) =>
      send("n2", "PUT", "/1.0/ceph/bootstrap", { target: "n2", default_cipher });
    expect(await bootstrap("aes")).toContain('"status_code":200');
    expect(await keyTypes(cluster, "n2")).toEqual(["aes"]);
    expect(await bootstrap("aes")).toContain('"status_code":200');
    expect(await bootstrap("aes256k")).toContain("cannot be applied");
  });
});
