// Every command on the manual's pages is typed, in the page's order, on hosts that have what the page expects. Real Ceph.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";
import { type ManualLab, manualLab } from "#test/lab/support/manual-lab.ts";

const diskPages = ["disks.md", "advanced/racks.md"];
const gatewayPages = ["advanced/s3.md", "advanced/gateways.md"];
const operationPages = ["operate.md", "advanced/scripts.md"];

labSuite("one machine, and others that it admits: docs/cluster.md", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    made = await manualLab("manual-one", { nodes: 5, bare: true });
    ({ lab, cluster } = made);
    await lab.start("n1");
  });
  afterAll(() => made?.end());

  it("is typed as it stands", async () => {
    const pending = (...names: string[]): Promise<unknown> =>
      lab.waitFor(
        `${names.join(", ")} to be pending`,
        async (note) => {
          const seen = (await lab.mesh("n1")).pending.map(({ name }) => name);
          note(seen);
          return names.every((name) => seen.includes(name));
        },
        minutes(1),
      );
    let token = "";
    const address = async (node: string): Promise<string> => (await lab.node(node)).ip;
    const faults = await typeLines(lab, shownLines("cluster.md"), {
      "microceph mesh status": {
        first: async () => {
          await cluster.run("n1", "mesh", "admission", "approve");
          await Promise.all([lab.start("n4"), lab.start("n5")]);
          await pending("n4", "n5");
        },
      },
      "microceph mesh fingerprint": { on: ["n4"] },
      "microceph cluster add shelf": {
        as: async () => {
          token = (await cluster.run("n1", "cluster", "add", "shelf")).trim();
          return "microceph cluster add shelf";
        },
      },
      "microceph cluster join TOKEN": {
        first: () => lab.start("n2"),
        on: ["n2"],
        as: async () => `microceph cluster join ${token}`,
      },
      "microceph cluster token remove shelf": {
        as: "microceph cluster add attic && microceph cluster token remove attic",
      },
      "microceph mesh add 10.0.4.7": {
        first: () => lab.start("n3"),
        as: async () => `microceph mesh add ${await address("n3")}`,
      },
      "microceph mesh add 10.0.4.7 --remove": {
        as: async () => `microceph mesh add ${await address("n3")} --remove`,
      },
    });
    expect(faults).toEqual([]);
    const members = (await lab.mesh("n1")).members.map(({ name }) => name).sort();
    expect(members).toEqual(["n1", "n4", "shelf"]);
  });
});

labSuite("a cluster of three: the page on disks", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;
  /** An empty disk of its own for the line that names one. */
  const disk = async (node: string, size = "2G"): Promise<string> => (await lab.disk(node, size))[0] ?? "";

  beforeAll(async () => {
    made = await manualLab("manual-disks", { nodes: 3 });
    ({ lab, cluster } = made);
    await cluster.formedWithDisks(trio, async () => ["loop,2G,1"]);
    await cluster.healthy("n1");
  });
  afterAll(() => made?.end());

  it("types the pages on disks and racks", async () => {
    const encrypted = "needs the kernel's dm_crypt: test/vm";
    const faults = await typeLines(lab, shownLines(diskPages), {
      "microceph disk add /dev/disk/by-id/…": { as: async () => `microceph disk add ${await disk("n1")}` },
      "microceph disk add --all-available": { first: () => disk("n1") },
      "microceph disk add --target n2 /dev/sdb": {
        as: async () => `microceph disk add --target n2 ${await disk("n2")}`,
      },
      "microceph disk add --wipe /dev/sdb": {
        as: async () => {
          const path = await disk("n1");
          await lab.mkfs("n1", path);
          return `microceph disk add --wipe ${path}`;
        },
      },
      "microceph disk add /dev/sdb --db-device /dev/nvme0n1p1 --wal-device /dev/nvme1n1": {
        as: async () => {
          const [data, db, wal] = [await disk("n3"), await disk("n3"), await disk("n3")];
          return `microceph disk add --target n3 ${data} --db-device ${db} --wal-device ${wal}`;
        },
      },
      "microceph disk encryption-support": { left: encrypted },
      "microceph disk add --encrypt /dev/sdb": { left: encrypted },
      "microceph disk rotate-key osd.3": { left: encrypted },
      "microceph disk remove osd.3 --cancel": { left: "disk-remove.test.ts" },
      "microceph cluster zone set n4 room-1": { as: "microceph cluster zone set n3 room-1" },
      "microceph disk add /dev/sdb --target n4": {
        as: async () => `microceph disk add ${await disk("n3")} --target n3`,
      },
    });
    expect(faults).toEqual([]);
  });
});

labSuite("a cluster of four: the pages on storage, gateways and operation", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;
  let folder: string;
  const four = ["n1", "n2", "n3", "n4"];

  beforeAll(async () => {
    made = await manualLab("manual-four", { nodes: 4, expect: 4 });
    ({ lab, cluster, folder } = made);
    await cluster.formedWithDisks(four, async () => ["loop,2G,1"]);
    await cluster.healthy("n1");
  });
  afterAll(() => made?.end());

  it("types docs/advanced/storage.md", async () => {
    const faults = await typeLines(lab, shownLines("advanced/storage.md"), {
      "rbd create images/disk1 --size 10G": { first: () => cluster.run("n1", "pool", "create", "images") },
      "ceph-fuse --client_fs home /mnt": {
        as: "m=$(mktemp -d) && ceph-fuse --client_fs home $m && mkdir $m/public && umount $m",
      },
    });
    expect(faults).toEqual([]);
  });

  it("types the pages on S3 and gateways", async () => {
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    const pair = async (name: string): Promise<void> => {
      const subject = ["-subj", "/CN=s3", "-addext", `subjectAltName=IP:${vip}`];
      const files = ["-keyout", join(folder, `${name}.key`), "-out", join(folder, `${name}.crt`)];
      const kind = ["-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30"];
      await lab.run("n1", ["openssl", "req", ...kind, ...subject, ...files]);
    };
    const here = (line: string): { as: string } => ({ as: `cd ${folder} && ${line}` });
    await pair("s3");
    await pair("new");
    const [first = "", second = "", third = ""] = shownLines(gatewayPages)
      .map(({ text }) => text)
      .filter((text) => text.includes("--ssl-certificate ./"));
    const client = "needs the kernel's client of NFS; operations.test.ts reads and writes with another";
    const faults = await typeLines(lab, shownLines(gatewayPages), {
      "microceph enable ingress --vip 192.0.2.10": { as: `microceph enable ingress --vip ${vip}` },
      "ceph orch daemon add osd n1:/dev/sdb": {
        as: async () => `ceph orch daemon add osd n1:${await lab.disk("n1", "2G")}`,
      },
      "ceph orch host maintenance enter n3": {
        first: async () => {
          await cluster.waitForCeph(
            "n1",
            "the fifth OSD to be up",
            async (query) => (await query<{ num_up_osds: number }>("osd", "stat")).num_up_osds === 5,
            { ...minutes(2), everyMs: 500 },
          );
          await cluster.healthy("n1");
        },
      },
      [first]: here(first),
      [second]: here(second),
      [third]: here(third),
      "mount -t nfs4 n1.example:/home /mnt": { left: client },
      "microceph nfs export create /pub --fs home --path /public --read-only --squash all --client '*'": {
        first: () =>
          lab.run("n1", [
            "sh",
            "-c",
            "m=$(mktemp -d); ceph-fuse --client_fs home $m && mkdir -p $m/public && umount $m",
          ]),
      },
      "microceph enable ingress --vip 192.0.2.60": { as: `microceph enable ingress --vip ${vip}` },
      "microceph enable ingress --vip 192.0.2.60 --service nfs": {
        as: `microceph enable ingress --vip ${vip} --service nfs`,
      },
      "mount -t nfs4 -o timeo=50 192.0.2.60:/home /mnt": { left: client },
    });
    expect(faults).toEqual([]);
  });

  it("types the pages on operation and scripts", async () => {
    await cluster.healthy("n1");
    const subnet = async (node: string): Promise<string> =>
      (await lab.node(node)).ip.replace(/\.\d+$/, ".0/24");
    const own = await subnet("n1");
    const monitors = await cluster.monitors("n1");
    const [spare = ""] = four.filter((node) => !monitors.includes(node));
    const [other = ""] = monitors.filter((node) => node !== "n4");
    const faults = await typeLines(lab, shownLines(operationPages), {
      "microceph disable mon --target n1": { as: `microceph disable mon --target ${other}` },
      "microceph enable mon --target n4": { as: `microceph enable mon --target ${spare}` },
      "microceph cluster migrate n1 n4": { left: "departure.test.ts" },
      "microceph cluster remove n4 --cancel": { left: "departure.test.ts" },
      "microceph cluster network set --public 10.0.1.0/24,10.0.2.0/24": {
        as: `microceph cluster network set --public ${own},10.0.2.0/24`,
      },
      "microceph cluster network set --cluster 10.9.0.0/24": {
        as: `microceph cluster network set --cluster ${own}`,
      },
      "microceph events --follow --since 1200": {
        as: "timeout --preserve-status --signal INT 3 microceph events --follow --since 1 >/dev/null",
      },
      "socket=/var/lib/microceph/control.socket": { left: "stands in each of the next lines" },
      ...Object.fromEntries(
        shownLines(operationPages)
          .filter(({ text }) => text.startsWith("curl"))
          .map(({ text }) => {
            const ends = text.includes("/events") ? "timeout 3 " : "";
            const line = `socket=\${MICROCEPH_STATE_DIR:-/var/lib/microceph}/control.socket; ${ends}${text}`;
            return [text, { as: line, ...(ends === "" ? {} : { code: 124 }) }];
          }),
      ),
    });
    expect(faults).toEqual([]);
  });
});
