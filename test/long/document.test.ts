// A cluster of the released version whose document has 40,000 changes is updated. The tests run in order.
import * as Automerge from "@automerge/automerge";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { keyOf } from "#state/document/entries.ts";
import { putDocument } from "#state/document/saved-document.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { updateAllAtOnce, useVersion } from "#test/lab/support/released.ts";
import { addUser } from "#test/lab/support/smb-client.ts";
import { StoppedMember } from "#test/lab/support/stopped-member.ts";

const nodes = ["n1", "n2", "n3"];
const patiently = { timeout: 240_000, interval: 1000 };

rootSuite("a document with a long history", "the members' state directories", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let configuration: unknown;

  const run = (node: string, line: string): Promise<string> => cluster.run(node, ...line.split(" "));
  const stop = (...some: string[]) => Promise.all(some.map((node) => lab.kill(node, "daemon")));
  const start = (...some: string[]) => Promise.all(some.map((node) => lab.start(node)));
  const shares = async (node: string) => (await lab.get(node, "/1.0/shares")) as ShareRow[];
  const changes = async (node: string): Promise<number> =>
    Number(/^microceph_document_changes (\d+)$/m.exec(await run(node, "metrics"))?.[1]);
  /** All that the owner has set, as a member's copy has it. */
  const configurationOn = async (node: string): Promise<unknown> => {
    const member = await StoppedMember.open(lab, node);
    const { settings, services, labels, admission } = member.document.view();
    member.close();
    return { settings, services, labels, admission: admission.mode };
  };

  /** Gives n1 and n2 a week of a dead disk. n3 lacks its last 36 hours, and a setting that was made at their end. */
  async function addHistory(): Promise<void> {
    const [n1, n2, n3] = (await Promise.all(nodes.map((node) => StoppedMember.open(lab, node)))) as [
      StoppedMember,
      StoppedMember,
      StoppedMember,
    ];
    const { cluster: id } = n1.document;
    const texts = n1.alternatingFacts();
    let doc = Automerge.load<Record<string, unknown>>(n1.document.save());
    for (const other of [n2, n3]) doc = Automerge.loadIncremental(doc, other.document.save());
    const write = (key: string, text = "") => {
      doc = Automerge.change(doc, (root) => {
        root[key] = new Automerge.ImmutableString(text);
      });
    };
    for (let n = 0; n < 40_000; n += 1) {
      write(keyOf.node(n1.self), texts[n % 2]);
      if (n === 31_000) putDocument(n3.store, id, Automerge.save(doc));
    }
    write(keyOf.label(n2.self, "zone"), "attic");
    const saved = Automerge.save(doc);
    for (const { store } of [n1, n2]) putDocument(store, id, saved);
    for (const member of [n1, n2, n3]) member.close();
    Automerge.free(doc);
  }

  beforeAll(async () => {
    useVersion("9f8c854");
    lab = await Lab.up("document", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await Promise.all(nodes.map((node) => run(node, "disk add loop,1G,1")));
    for (const name of ["alice", "bob"]) await addUser(lab, "n1", name);
    await run("n1", "share create photos --user alice --user bob --no-vip");
    await run("n1", "share create scratch --user alice --no-vip");
    await run("n1", "mesh admission closed");
    await cluster.settled("n1");
    await stop(...nodes);
    await addHistory();
    configuration = await configurationOn("n1");
  }, 1_200_000);

  afterAll(async () => {
    useVersion("current");
    await lab?.down();
  });

  it("becomes small after the update, and keeps every setting, also on a member that was behind", async () => {
    await updateAllAtOnce(lab, nodes);
    for (const node of nodes) await expect.poll(() => changes(node), patiently).toBeLessThan(100);
    const restarts = () => lab.logs(100_000).match(/restarting to release the memory/g)?.length;
    await expect.poll(restarts, patiently).toBe(3);
    await cluster.formed(nodes);
    await stop(...nodes);
    for (const node of nodes) expect(await configurationOn(node), node).toEqual(configuration);
    await start(...nodes);
    await cluster.formed(nodes);
  }, 900_000);

  it("neither revives a share nor readmits a user for a member with an older document, and says so", async () => {
    await run("n1", "enable smb --target n1");
    await stop("n3");
    await run("n1", "share remove scratch");
    await run("n1", "share set photos --remove-user bob");
    await stop("n1", "n2");
    await start("n3");
    // The commands wait for the gateway, which may be on a stopped member.
    const edits = ["scratch", "photos"].map((name) =>
      cluster.cli("n3", "share", "set", name, "--quota", "2G"),
    );
    const quotas = async () => (await shares("n3")).map(({ quota_bytes }) => quota_bytes);
    await expect.poll(quotas, patiently).toEqual([2 * 2 ** 30, 2 * 2 ** 30]);
    await start("n1", "n2");
    await Promise.all(edits);
    await cluster.formed(nodes);
    const merged = [{ name: "photos", users: ["alice"], quota_bytes: 2 * 2 ** 30 }];
    for (const node of nodes) await expect.poll(() => shares(node), patiently).toMatchObject(merged);
    await expect
      .poll(async () => (await cluster.cli("n2", "doctor")).stdout, patiently)
      .toMatch(/the share scratch, made on n3 .* had removed/s);
  }, 900_000);
});
