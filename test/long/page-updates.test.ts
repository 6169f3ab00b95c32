// The page's view of updates in a real browser. Lab hosts can neither install a package nor reboot themselves, so the
// test supplies those replies. The settings, the sessions and the server's checks are real. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { RolloutPlan, RolloutReport, StepStatus } from "#features/lifecycle/rollouts/contract.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { mayRun, run, say } from "#health/text.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { conditionsAfterCrash, fault } from "#test/unit/features/lifecycle/rollouts/stopped-update.ts";
import { condition, factsAfter, set } from "#test/unit/features/monitoring/incidents/scenario.ts";

const build = "0.5.0+ceph20.2.5.202701040808";
const nodes = ["n3", "n2", "n1"];
const plan: RolloutPlan = {
  steps: [
    ...nodes.map((node) => ({ action: "install", node }) as const),
    { action: "restart-daemons", node: null },
    ...nodes.flatMap((node) => [
      { action: "system-updates", node } as const,
      { action: "reboot", node } as const,
    ]),
  ],
  absent: [],
  downtime: [],
  refusal: null,
};

/** The steps before `index` are done, and those after it have the state `rest`. */
function rolloutAt(index: number, step: Partial<StepStatus>, rest: StepStatus["state"], more = {}): object {
  const rollout: RolloutReport = {
    id: "1",
    state: "running",
    cause: "owner",
    build,
    startedAt: "2027-01-05T10:00:00Z",
    endedAt: null,
    steps: plan.steps.map((one, at) => ({
      ...one,
      state: at < index ? "done" : rest,
      detail: "",
      ...(at === index && step),
    })),
    absent: [],
    error: null,
    longestPauseMs: 2140,
    isPausePartial: false,
  };
  return { rollout: { ...rollout, ...more } };
}

labSuite("updates on the web page", () => {
  let lab: Lab;
  let web: WebPage;
  /** By route: fields that are added to the daemon's reply. */
  const amended: Record<string, object> = {};
  /** By route: the result of a job that does not reach the daemon. */
  const jobResults: Record<string, object> = {};
  const jobRequests: object[] = [];

  async function inspect(name: string): Promise<void> {
    await web.inspect(name);
    await web.use("phone", "dark");
    await web.inspect(`${name}-phone`);
    await web.use("desktop", "light");
  }
  /** Fails if the page is reloaded first. */
  async function reachesAge(ms: number): Promise<void> {
    await web.page.evaluate(
      `new Promise((resolve) => setTimeout(resolve, Math.max(${ms} - performance.now(), 3000)))`,
    );
  }

  beforeAll(async () => {
    lab = await Lab.up("page-updates", { nodes: 1 });
    await new LabCluster(lab).run("n1", "cluster", "bootstrap");
    await lab.add("n9", { bare: true });
    web = await WebPage.open(lab, "n1", "n9");
    web.page.setDefaultTimeout(30_000);
    // The browser is in another network than this process, so the page itself must fetch the daemon's reply.
    await web.page.exposeFunction("jobResult", (body: string) => {
      const { name, input, confirm } = JSON.parse(body);
      if (jobResults[name]) jobRequests.push({ name, input, confirm });
      return jobResults[name];
    });
    await web.page.exposeFunction("amendment", (body: string) => amended[JSON.parse(body).name]);
    await web.page.addInitScript(`{
      const realFetch = fetch;
      fetch = async (path, options) => {
        const result = await jobResult(options.body);
        if (result) return Response.json({ type: "sync", metadata: { state: "success", progress: 100, step: "", error: null, result } });
        const [answer, fields] = await Promise.all([realFetch(path, options), amendment(options.body)]);
        if (!fields) return answer;
        const reply = await answer.json();
        return Response.json({ ...reply, metadata: { ...reply.metadata, ...fields } }, answer);
      };
    }`);
    await web.page.reload();
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("names the commands for an installation that cannot update or reboot itself", async () => {
    await web.go("Updates and power");
    await web.sees("npm install --global", web.card("Update"));
    await inspect("updates-npm");
    await web.button("Reboot nodes").click();
    await web.sees("cannot reboot n1", web.dialog);
    expect(await web.button("Reboot", web.dialog).isDisabled()).toBe(true);
  });

  it("names the command for a repository, and stores the hold, the channel and the window", async () => {
    amended.hostState = { installation: "deb" };
    await web.useZone("Europe/Berlin");
    await web.sees("microceph update channel --source URL --key FILE", web.card("Update"));
    await web.button("Hold updates").click();
    await web.button("Allow updates").waitFor();
    await web.button("Change the update settings").click();
    await web.dialog.getByRole("radio", { name: /^Candidate/ }).check();
    await web.dialog.getByLabel("Install updates automatically").check();
    await web.dialog.getByLabel("Day").selectOption("Tuesday");
    await web.fill({ Time: "04:30" });
    await inspect("updates-settings");
    await web.submit();
    expect(await lab.get("n1", "/1.0/update/offer")).toMatchObject({
      channel: "candidate",
      isHeld: true,
      window: { weekday: 2, minute: 270, timeZone: "Europe/Berlin", reboots: false },
    });
    await inspect("updates-no-repository");
  });

  it("starts an update with one button, and accepts a downtime only after it has shown it", async () => {
    amended.updateOffer = {
      source: "https://packages.example/microceph",
      checkedAt: "2027-01-05T03:00:00Z",
      available: { build, ceph: "20.2.5", securityFixes: 3 },
    };
    amended.planRollout = plan;
    jobResults.runUpdate = { rollout: "1", build };
    await web.sees("fixes 3 security problems", web.card("Update"));
    await web.sees("Version 0.5.0 (2027-01-04 08:08) is available", web.card("Update"));
    expect(await web.button("Update").count()).toBe(0);
    await web.button("Allow updates").click();
    await web.button("Update").waitFor();
    await inspect("updates-offer");
    await web.button("Update").click();
    await web.sees("cannot be downgraded", web.dialog);
    await inspect("updates-plan");
    await web.submit();
    await web.sees("The update has started");

    amended.planRollout = {
      ...plan,
      downtime: ["While n1 reboots, for about 5 minutes (an estimate): all data is unavailable."],
    };
    await web.button("Update").click();
    await web.dialog.getByRole("radio", { name: /reboot every node/ }).check();
    await web.sees("for about 5 minutes", web.dialog);
    await inspect("updates-downtime");
    await web.confirm("accept downtime");
    await expect
      .poll(() => jobRequests)
      .toEqual([
        {
          name: "runUpdate",
          input: { reboot: "if-needed", system_updates: true, accept_downtime: false },
          confirm: "",
        },
        {
          name: "runUpdate",
          input: { reboot: "always", system_updates: true, accept_downtime: true },
          confirm: "accept downtime",
        },
      ]);
  });

  it("shows the progress of each node, and cancels the remaining steps", async () => {
    amended.rolloutStatus = rolloutAt(7, { state: "running", detail: "waiting for n2 to return" }, "waiting");
    amended.status = { conditions: [{ code: "ROLLOUT_RUNNING", severity: "info", text: "" }] };
    await web.go("Overview");
    await web.page.getByRole("link", { name: "Go to updates" }).click();
    await web.sees("waiting for n2 to return", web.row("n2", "Progress"));
    expect(await web.button("Update").count()).toBe(0);
    await inspect("updates-progress");
    jobResults.cancelRollout = amended.rolloutStatus;
    await web.button("Cancel remaining steps").click();
    await web.submit();
    await web.sees("No further step begins");
  });

  it("stays signed in while its host reboots, and then loads the files that the host serves", async () => {
    await lab.kill("n1", "all");
    await web.sees("The cluster takes the remaining steps without this page");
    await inspect("updates-lost-contact");
    const version = web.page.locator("meta[name=page-version]");
    await version.evaluate((meta) => meta.setAttribute("content", "earlier"));
    amended.rolloutStatus = rolloutAt(10, {}, "done", { state: "succeeded" });
    delete amended.status;
    const reloaded = web.page.waitForEvent("load", { timeout: 120_000 });
    await lab.start("n1");
    await reloaded;
    await web.sees("The longest pause of a service was 2.1 seconds");
    await inspect("updates-finished");

    // A reload would close a dialog, and a page that has the current files must not reload at all.
    await web.button("Change the update settings").click();
    const current = (await version.getAttribute("content")) ?? "";
    await version.evaluate((meta) => meta.setAttribute("content", "earlier"));
    await reachesAge(14_000);
    expect(await web.dialog.isVisible()).toBe(true);
    await version.evaluate((meta, content) => meta.setAttribute("content", content), current);
    await web.closeDialog();
    await reachesAge(18_000);
  });

  it("shows why an update has stopped, and dismisses the failure", async () => {
    const error = `${build} did not work on n3, which has returned to its previous package`;
    amended.rolloutStatus = rolloutAt(0, { state: "rolled-back" }, "not-run", { state: "failed", error });
    const advice = say`To dismiss this, ${mayRun("cancelRollout")}. To try again, ${run("repeatUpdate", { reboot: "always", systemUpdates: true })}`;
    amended.status = {
      incidents: deriveIncidents(
        factsAfter(condition("ROLLOUT_STOPPED", "the update has stopped", { advice })),
      ),
    };
    await web.sees("Why it stopped");
    expect(await web.page.getByText(error).isVisible()).toBe(false);
    await web.page.getByText("Why it stopped").click();
    await web.sees(error);
    const card = web.card("Last update or reboot");
    await web.button("Update", card).click();
    expect(await web.dialog.getByRole("radio", { name: /reboot every node/ }).isChecked()).toBe(true);
    await web.closeDialog();
    await inspect("updates-failed");
    jobResults.cancelRollout = amended.rolloutStatus;
    await web.button("Dismiss", card).click();
    await web.sees("The update or reboot is closed");
  });

  it("recommends only the undo of an unfinished update, and shows what really runs", async () => {
    const { members } = await lab.cephStatus("n1");
    const previousBuild = "0.2.0+ceph20.2.4.202610300808";
    const conditions = conditionsAfterCrash(build, previousBuild);
    amended.rolloutStatus = rolloutAt(3, { state: "failed" }, "not-run", { state: "failed", error: fault });
    amended.planUpgrade = { steps: [{ daemon: "smb.n1", node: "n1", running: "4", installed: "5" }] };
    amended.status = {
      members: members.map((member) => ({ ...member, build, previousBuild })),
      conditions,
      incidents: deriveIncidents(factsAfter(set({ conditions }))),
    };
    await web.page.reload();
    await web.sees(/0\.2\.0 .*, with an unfinished update to 0\.5\.0/, web.card("Nodes"));
    await web.sees(/^\d+\.\d+\.\d+$/, web.card("Nodes"));
    await inspect("updates-unfinished");
    expect(await web.page.locator("main button.primary").allInnerTexts()).toEqual(["Undo the update"]);
    expect(await web.button("Upgrade Ceph").or(web.button("Dismiss")).count()).toBe(0);
  });

  it("gives a viewer no button", async () => {
    const account = { Name: "erin", Password: "another long password" };
    await lab.run("n1", ["microceph", "account", "add", "erin", "--role", "viewer"], {
      input: `${account.Password}\n`,
    });
    await web.button("Sign out").click();
    await web.fill(account);
    await web.button("Sign in").click();
    await web.sees("fixes 3 security problems");
    await web.sees("has stopped");
    expect(await web.page.locator("main").getByRole("button").allInnerTexts()).toEqual([]);
  });
});
