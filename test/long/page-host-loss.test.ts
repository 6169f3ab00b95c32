// The overview while the host of the shares has no power.
import { afterAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { makeHealthy, trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

/** Records each state of the overview's two statements about the shares, as soon as the page has drawn it. */
const recordStatements = `window.statements = new Set();
new MutationObserver(() => {
  const text = (selector) => document.querySelector(selector)?.textContent ?? "";
  statements.add(text("[aria-label=Health] > h2") + " | " + text("[aria-label=Shares] .figure"));
}).observe(document.body, { subtree: true, childList: true, characterData: true })`;

labSuite("the overview after the loss of the shares' host", () => {
  let lab: Lab;
  afterAll(() => lab?.down());

  it("gives one answer about the shares, and one next step for the node", async ({ annotate }) => {
    lab = await Lab.up("page-host-loss", { nodes: 3 });
    const cluster = new LabCluster(lab);
    await makeHealthy(cluster);
    await addUser(lab, "n1", "alice");
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100/24");
    await cluster.run("n1", "share", "create", "Família Photos", "--vip", vip);
    const lost = ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
    await using web = await WebPage.open(lab, trio.find((one) => one !== lost) ?? "");
    await web.sees(/^Available$/, web.card("Shares"));
    await web.page.evaluate(recordStatements);
    await lab.kill(lost, "all");
    await lab.cut(lost);

    const card = web.card("Health").getByRole("article", { name: `Node ${lost} does not answer.` });
    await web.sees(`Check the power and the network of ${lost}`, card);
    await web.sees("the shares work", web.card("Health"));
    await web.sees(/^Available$/, web.card("Shares"));
    const statements = await web.page.evaluate<string[]>("[...statements]");
    await annotate(statements.join("\n"));
    expect.soft(statements.filter((one) => /shares work.*\| Unavailable/.test(one))).toEqual([]);

    await web.inspect("dead-node");
    expect(await card.getByRole("button").count()).toBe(0);
    await card.getByText("If that does not help").click();
    await web.inspect("dead-node-fallback");
    await web.button("Remove node", card).click();
    await web.sees("Afterwards, the cluster has 2 nodes.", web.dialog);
  });
});
