import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { stateDirOf } from "#test/lab/support/stopped-member.ts";

const wait = { deadlineMs: 240_000 };
const listen = `import os, socket, time
server = socket.create_server(("", 8080))
if os.fork() == 0:
    os.setsid()
    for descriptor in range(3): os.close(descriptor)
    while not os.path.exists("/var/lib/microceph/release-port"): time.sleep(0.2)`;

it("retries a refused deployment without records, and completes it when the port is free; a backup restores that journal", async () => {
  const lab = await Lab.up("repeated-failure", { nodes: 2 });
  onTestFinished(() => lab.down());
  const cluster = new LabCluster(lab);
  await cluster.bootstrappedWithDisks(["n1", "n2"]);
  await lab.run("n2", ["python3", "-c", listen]);
  await cluster.settled("n1");
  const known = new Set((await cluster.journal("n1")).map(({ id }) => id));
  const attempts = async (): Promise<string[]> =>
    (await cluster.journal("n1")).flatMap(({ id, kind, state, reason }) =>
      kind === "ceph.daemon" && !known.has(id) && /8080|rgw/.test(reason) ? state : [],
    );

  const { stderr } = await cluster.cli("n2", "enable", "rgw", "--port", "8080");
  expect(stderr).toContain("listens on port 8080");
  await lab.waitFor("a dry run", async () => lab.logs(200).includes("a dry run shows"), wait);
  expect.soft(await attempts()).toEqual(["abandoned", "abandoned", "abandoned"]);

  await lab.run("n2", ["touch", "/var/lib/microceph/release-port"]);
  await lab.waitFor("the deployment", async () => (await attempts()).includes("done"), wait);
  expect(await attempts()).toHaveLength(4);

  const command = (verb: string): string[] => [
    "env",
    "MICROCEPH_PASSPHRASE=correct horse",
    "microceph",
    "cluster",
    verb,
    "/var/lib/microceph/saved",
  ];
  const saved = await cluster.journal("n1");
  await lab.run("n1", command("backup"), wait);
  for (const node of ["n1", "n2"]) await lab.kill(node, "all");
  await lab.add("n3");
  copyFileSync(join(stateDirOf(lab, "n1"), "saved"), join(stateDirOf(lab, "n3"), "saved"));
  await lab.run("n3", command("restore"), wait);
  await expect
    .poll(() => cluster.journal("n3"), { timeout: 60_000 })
    .toEqual(expect.arrayContaining(saved.filter(({ state }) => state !== "open")));
}, 900_000);
