// An owner who types only the README's commands, or accepts only the page's preselected values, exposes nothing.
import { afterEach, beforeEach, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { askForAddress } from "#test/lab/support/lan-client.ts";
import { shownLines } from "#test/lab/support/manual.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { onTerminal } from "#test/lab/support/terminal.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const trio = ["n1", "n2", "n3"];
const stranger = "n4";
const secret = "only alice may read this sentence";

rootSuite("the defaults", "disks and mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeEach(async () => {
    lab = await Lab.up("defaults", { nodes: 3 });
    cluster = new LabCluster(lab);
    await lab.add(stranger, { bare: true });
    await cluster.formed(trio);
  });
  afterEach(() => lab?.down());

  async function expectNothingExposed(addScanner: () => Promise<unknown>): Promise<void> {
    const [{ address: server = "" } = {}] = await lab.waitFor(
      "the cluster's name to resolve",
      async () => {
        const answers = (await askForAddress(lab, stranger, "microceph.local")) as { address: string }[];
        return answers.length > 0 && answers;
      },
      minutes(1),
    );
    const smb = new SmbClient(lab, stranger, server);
    await smb.write("alice", "photos", "diary", secret);
    expect(await smb.readsInPlainText("alice", "photos", "diary", secret)).toBe(false);

    await addScanner();
    expect(await smb.try("scanner", "IPC$", "exit")).not.toContain("NT_STATUS_LOGON_FAILURE");
    expect(await smb.try("scanner", "photos", "get diary -; del diary")).toContain("NT_STATUS_ACCESS_DENIED");

    await lab.start(stranger);
    await cluster.waitsForApproval("n1", stranger);
    expect(await smb.read("alice", "photos", "diary")).toBe(secret);
    const admissions = (await cluster.journal("n1")).filter(({ kind }) => kind === "member.admit");
    expect(admissions.filter(({ state }) => state !== "abandoned")).toHaveLength(3);
  }

  it("of the README's commands give an extra machine and an extra user nothing", async () => {
    const type = async (node: string, line: string, user = "alice"): Promise<string> => {
      const answers = { password: passwordOf(user), yours: "y", "Virtual IP, or": "" };
      const { exitCode, stdout } = await onTerminal(lab, node, line, answers);
      expect(exitCode, `${line}\n${stdout}`).toBe(0);
      return stdout;
    };
    let shown = "";
    // The package tests install the package with the README's first two lines.
    for (const { text } of shownLines("../README.md", "Install it").slice(2)) {
      if (!text.includes("/dev/sdb")) shown += await type("n1", text);
      else
        for (const node of trio) {
          await cluster.run(node, "waitready", "--timeout", "180");
          await type(node, text.replace("/dev/sdb", (await lab.disk(node, "4G")).join()));
        }
    }
    expect(shown.match(/Are all of these machines yours/g)).toHaveLength(1);
    await expectNothingExposed(() => type("n1", "microceph user add scanner", "scanner"));
  });

  it("of the page give an extra machine and an extra user nothing", async () => {
    await cluster.formedWithDisks(trio);
    await using web = await WebPage.atLink(lab, "n1", stranger, { ownsAllMachines: false });
    const passwords = (password: string) => ({ Password: password, "Repeat the password": password });
    const question = web.page.getByRole("dialog", { name: "Are all of these machines yours?" });
    await web.button("Skip for now").click();
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "photos", "User name": "alice", ...passwords(passwordOf("alice")) });

    // A question that is closed without an answer changes nothing, and is asked again.
    await web.dialog.locator("[type=submit]").click();
    for (const node of trio) await web.sees(node, question);
    await web.inspect("members-question");
    await web.button("Close", question).click();
    await web.sees("the question was not answered");
    expect((await lab.mesh("n1")).cluster?.admission.isFounding).toBe(true);
    await Promise.all([web.submit(), web.button("Yes, all are mine").click()]);
    await web.closeDialog();

    await expectNothingExposed(async () => {
      await web.go("Share users");
      await web.button("New user").click();
      await web.fill({ "User name": "scanner", ...passwords(passwordOf("scanner")) });
      await web.submit();
      await web.sees("photos", web.dialog);
      await web.submit();
    });
    expect(web.faults).toEqual([]);
  });
});
