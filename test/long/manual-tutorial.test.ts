// Types docs/guide/tutorial.md step by step on real Ceph, and checks the results that its text promises.
// The same cluster then follows docs/guide/replace.md.
// With MICROCEPH_SCREENSHOTS=docs/images, it also takes the README's picture of a terminal.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { switchNamespace } from "#scripts/lab/layout.ts";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { browserOn, visit } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { askForAddress } from "#test/lab/support/lan-client.ts";
import { shownLines, type Typed, typeLines } from "#test/lab/support/manual.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { terminalPicture } from "#test/lab/support/terminal-picture.ts";
import { DhcpRouter } from "#test/support/dhcp-router.ts";

const members = ["n1", "n2", "n3"];
/** A fourth machine, which is admitted only at the end. */
const outsider = "n4";

rootSuite("docs/guide/tutorial.md", "disks and mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let client: SmbClient;
  let directory = "";
  const typedLines: string[] = [];

  /** Types the commands under a heading, which must all succeed. Returns what the last one printed. */
  const typeStep = async (
    heading: string,
    typed: Record<string, Typed> = {},
    node = "n1",
  ): Promise<string> => {
    let printed = "";
    const exec: Lab["exec"] = async (...call) => {
      const result = await lab.exec(...call);
      printed = result.stdout;
      return result;
    };
    const lines = shownLines("guide/tutorial.md", heading);
    typedLines.push(...lines.map(({ text }) => text));
    expect(await typeLines({ exec }, lines, typed, { "": [node] })).toEqual([]);
    return printed;
  };

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-tutorial-"));
    lab = await Lab.up("tutorial", { nodes: 4, bare: true });
    cluster = new LabCluster(lab);
  });
  afterAll(async () => {
    await lab?.down();
    await rm(directory, { recursive: true, force: true });
  });

  it("forms a cluster of three living members once the service runs", async () => {
    const left = "test/package/three-machines.test.ts builds and installs the package";
    await typeStep("1. Install the package", {
      "npm run package": { left },
      "apt-get install ./microceph-mesh_*.deb": { left },
    });
    await Promise.all(members.map((node) => lab.start(node)));
    const printed = await typeStep(
      "2. Check that the cluster has formed",
      { "microceph mesh status": { first: () => cluster.formed(members, minutes(1)) } },
      "n2",
    );
    for (const node of members) expect(printed).toMatch(new RegExp(`^\\W*${node}\\b.* alive\\b`, "m"));
  });

  it("prints a link that opens the page once", async () => {
    const [link = ""] = /https:\S+/.exec(await typeStep("3. Open the web page")) ?? [];
    const browser = await browserOn(lab, "n1", directory);
    try {
      const page = await visit(browser, link);
      page.setDefaultTimeout(60_000);
      await page.getByRole("button", { name: "Skip for now" }).click();
      await page.getByRole("button", { name: "Sign out" }).waitFor();
      const second = await visit(browser, link);
      expect(await second.getByRole("alert").innerText()).toContain("already been used");
    } finally {
      await browser.close();
    }
  });

  it("is healthy and survives any one host after a disk was added to each", async () => {
    const disks: string[] = [];
    for (const node of members) disks.push(...(await lab.disk(node, "20G")));
    const addListedDisks = async (): Promise<void> => {
      for (const [index, node] of members.entries()) {
        const disk = disks[index] ?? "";
        expect(await cluster.run(node, "disk", "list")).toContain(disk);
        if (node !== "n1") await cluster.run(node, "disk", "add", disk);
      }
    };
    await typeStep("4. Add the disks", {
      "microceph disk add /dev/sdb": { first: addListedDisks, as: `microceph disk add ${disks[0]}` },
    });
    await expect
      .poll(() => cluster.run("n1", "status"), { timeout: 60_000, interval: 1_000 })
      .toMatch(/^Health:? +HEALTH_OK[\s\S]*^Survives:? +any one host/m);
    await terminalPicture(lab, "n1", "microceph mesh status", "mesh-status");
  });

  it("serves a share at the cluster's name, which resolves to the virtual IP", async () => {
    const subnet = (await lab.node("n1")).ip.replace(/\.\d+$/, "");
    const router = await DhcpRouter.connect(switchNamespace(Number(subnet.split(".")[2])));
    onTestFinished(() => router.remove());
    await router.start({ subnet, leaseSeconds: 86_400 });
    const copyFile = async (): Promise<void> => {
      const virtualIp = router.leases()[0]?.address ?? "none";
      await expect
        .poll(() => askForAddress(lab, outsider, "microceph.local"), { timeout: 30_000 })
        .toMatchObject([{ address: virtualIp }]);
      client = new SmbClient(lab, outsider, virtualIp);
      await client.write("alice", "photos", "note.txt", "hello");
      expect(await client.read("alice", "photos", "note.txt")).toBe("hello");
    };
    // Without a terminal, the commands ask no questions.
    const printed = await typeStep("5. Mount the share", {
      "microceph user add alice": { as: `echo '${passwordOf("alice")}' | microceph user add alice` },
      "microceph share list": { first: copyFile },
    });
    expect(printed).toMatch(/photos .* served/);
  });

  it("sends the test alert", async () => {
    using phone = await webhookServer(lab, outsider);
    await typeStep("6. Receive an alert", {
      "microceph alert add phone --ntfy https://ntfy.example.org/my-secret-topic": {
        as: `microceph alert add phone --ntfy ${phone.url}/my-secret-topic`,
      },
    });
    await expect
      .poll(() => phone.seen.map(({ body }) => body))
      .toContain("This is a test message from n1. Alerts about the cluster will arrive in the same way.");
    await cluster.run("n1", "alert", "remove", "phone");
  });

  it("restores a deleted file from a backup", async () => {
    const host = new BackupHost(lab, "n1");
    const device = await host.attachDisk("600M");
    await host.sh("umount /mnt/usb");
    const printed = await typeStep("7. Back up, and restore a file", {
      "microceph backup target add usb /dev/sdc": {
        as: `MICROCEPH_PASSPHRASE='written on a piece of paper' microceph backup target add usb ${device}`,
      },
      "microceph backup restore photos --path note.txt": {
        first: () => client.run("alice", "photos", "del note.txt"),
      },
    });
    const folder = /restored-[\d-]+/.exec(printed)?.[0];
    expect(await client.read("alice", "photos", `${folder}/note.txt`), printed).toBe("hello");
  });

  it("makes a new machine wait for approval", async () => {
    await lab.start(outsider);
    await expect
      .poll(async () => (await lab.mesh("n1")).pending.map(({ name }) => name), { timeout: 60_000 })
      .toEqual([outsider]);
  });

  it("keeps a file while hardware is replaced and added", async () => {
    await client.write("alice", "photos", "kept", "the only copy");
    await cluster.healthy("n1");
    const { disks } = await lab.cephStatus("n1");
    const host = disks.find(({ osd }) => osd === 3)?.location ?? expect.unreachable("osd.3 is missing");
    const faults = await typeLines(lab, shownLines("guide/replace.md"), {
      "microceph disk replace osd.3 /dev/sdc": {
        first: () => cluster.healthy("n1"),
        as: async () => `microceph disk replace osd.3 ${await lab.disk(host, "24G")}`,
      },
      "microceph capacity": { first: () => cluster.healthy("n1") },
      "microceph disk add --target n2 /dev/sdd": {
        as: async () => `microceph disk add --target n2 ${await lab.disk("n2", "20G")}`,
      },
      "microceph disk grow osd.1 osd.2 osd.3": {
        first: () => cluster.healthy("n1"),
        // The replacement has given osd.3 another number.
        as: "microceph disk grow osd.1 osd.2 --yes",
      },
      "microceph disk add --target n4 /dev/sdb": {
        first: () => cluster.run(outsider, "waitready", "--timeout", "120"),
        as: async () => `microceph disk add --target n4 ${await lab.disk(outsider, "20G")}`,
      },
      "microceph cluster take-back n3": { left: "reinstalled-host.test.ts" },
    });
    expect.soft(faults).toEqual([]);
    expect(await client.read("alice", "photos", "kept")).toBe("the only copy");
  }, 900_000);

  it("has no commands under other headings", () => {
    expect(typedLines).toEqual(shownLines("guide/tutorial.md").map(({ text }) => text));
  });
});
