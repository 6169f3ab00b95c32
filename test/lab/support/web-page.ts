import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { expect } from "vitest";
import { browserOn, picture, type Visitor, visit } from "./browser.ts";
import type { Lab } from "./lab.ts";

const axePath = createRequire(import.meta.url).resolve("axe-core/axe.min.js");
const seriousViolations = `axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations
  .filter(({ impact }) => impact === "serious" || impact === "critical")
  .map(({ id, nodes }) => id + ": " + nodes[0].html))`;
export const administrator = { Name: "admin", Password: "a long test password" };
const waitMs = 120_000;
const jobMs = 180_000;

/** The cluster's web page in Chromium, used as a person would use it: by names and labels. */
export class WebPage implements AsyncDisposable {
  readonly browser: Browser;
  /** Uncaught errors of the page's script, and whatever its content security policy has blocked. */
  readonly faults: string[] = [];
  readonly #directory: string;
  #page: Page;

  private constructor(browser: Browser, page: Page, directory: string) {
    this.browser = browser;
    this.#directory = directory;
    this.#page = this.#watch(page);
  }

  get page(): Page {
    return this.#page;
  }

  /** Presses a button that opens a new tab, and continues there. */
  async followToNewTab(button: string): Promise<void> {
    const [tab] = await Promise.all([this.page.waitForEvent("popup"), this.button(button).click()]);
    const previous = this.#page;
    this.#page = this.#watch(tab);
    await this.sees("Served by");
    await previous.goto("about:blank");
  }

  /** Closes the tab, runs `meanwhile`, and signs in with the password in a new tab. */
  async closeTab(meanwhile: () => Promise<void>): Promise<void> {
    const { origin } = new URL(this.page.url());
    await this.page.close();
    try {
      await meanwhile();
    } finally {
      this.#page = this.#watch(await visit(this.browser, origin));
    }
    await this.fill(administrator);
    await this.button("Sign in").click();
    await this.sees("Served by");
  }

  #watch(page: Page): Page {
    page.setDefaultTimeout(waitMs);
    page.on("pageerror", (error) => this.faults.push(String(error)));
    page.on("console", (message) => {
      if (message.text().includes("Content Security Policy")) this.faults.push(message.text());
    });
    return page;
  }

  /** Enables the page on `member`, and opens its one-time link in a browser on the host `viewer`. */
  static async atLink(lab: Lab, member: string, viewer = member, visitor: Visitor = {}): Promise<WebPage> {
    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    const [browser, output] = await Promise.all([
      browserOn(lab, viewer, directory),
      lab.run(member, ["microceph", "ui"], { deadlineMs: waitMs }),
    ]);
    return WebPage.through(browser, output, directory, visitor);
  }

  /** Opens the link in the output of `microceph ui`. `directory` has the browser's files, and is deleted at the end. */
  static async through(
    browser: Browser,
    output: string,
    directory: string,
    visitor: Visitor = {},
  ): Promise<WebPage> {
    return new WebPage(
      browser,
      await visit(browser, /https:\S+/.exec(output)?.[0] ?? "", visitor),
      directory,
    );
  }

  /** Like `atLink`, and creates the first administrator. */
  static async open(lab: Lab, member: string, viewer = member): Promise<WebPage> {
    return (await WebPage.atLink(lab, member, viewer)).createAdministrator();
  }

  async createAdministrator(): Promise<this> {
    await this.fill({ ...administrator, "Repeat the password": administrator.Password });
    await this.button("Create account").click();
    await this.page.getByText(administrator.Name, { exact: true }).waitFor();
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.browser.close();
    await rm(this.#directory, { recursive: true, force: true });
  }

  get dialog(): Locator {
    return this.page.getByRole("dialog");
  }

  card(name: string): Locator {
    return this.page.getByRole("region", { name, exact: true });
  }

  row(text: string, card?: string): Locator {
    return (card === undefined ? this.page : this.card(card)).getByRole("row").filter({ hasText: text });
  }

  button(name: string, within: Page | Locator = this.page): Locator {
    return within.getByRole("button", { name, exact: true });
  }

  sees(text: string | RegExp, within: Page | Locator = this.page, timeout = waitMs): Promise<void> {
    return within.getByText(text).filter({ visible: true }).first().waitFor({ timeout });
  }

  async go(view: string): Promise<void> {
    const menu = this.button("Menu");
    if (await menu.isVisible()) await menu.click();
    await this.page
      .getByRole("navigation", { name: "Views" })
      .getByRole("link", { name: view, exact: true })
      .click();
    await this.page.getByRole("heading", { level: 1 }).first().waitFor({ state: "attached" });
  }

  /** Chooses an item of a row's menu. */
  async choose(subject: string, item: string): Promise<void> {
    await this.button(`Actions for ${subject}`).click();
    await this.page.locator(".menu > :popover-open").getByText(item, { exact: true }).click();
  }

  async fill(fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, value] of Object.entries(fields))
      await this.page.getByLabel(label, { exact: true }).fill(value);
  }

  /** Submits the open dialog and waits until its work has ended. Returns the error that it then shows, if any. */
  async trySubmit(): Promise<string | null> {
    const form = await this.dialog.locator("form").elementHandle();
    const progress = this.dialog.locator("form.busy");
    await this.dialog.locator("[type=submit]").click();
    await progress.waitFor({ state: "detached", timeout: jobMs });
    const alert = await form?.$(":is(.form-end, .field) [role=alert]");
    return alert && (await alert.isVisible()) ? alert.innerText() : null;
  }

  async submit(): Promise<void> {
    expect(await this.trySubmit()).toBeNull();
  }

  /** Types the phrase that the dialog must ask for, and submits it. */
  async confirm(phrase: string): Promise<void> {
    const field = this.dialog.getByLabel(`Type “${phrase}” to confirm`);
    await field.fill(phrase.slice(0, -1));
    expect(await this.dialog.locator("[type=submit]").isDisabled()).toBe(true);
    await field.fill(phrase);
    await this.submit();
  }

  async closeDialog(): Promise<void> {
    if (await this.dialog.isVisible()) await this.button("Close", this.dialog).click();
  }

  /** Signs out, and signs in with the password. */
  async signInAgain(): Promise<void> {
    await this.button("Sign out").click();
    await this.button("Sign in").waitFor();
    await this.fill(administrator);
    await this.button("Sign in").click();
    await this.sees("Served by");
  }

  /** Ends on the list of the share's snapshots. */
  async takeSnapshot(share: string): Promise<void> {
    await this.go("Shares");
    await this.choose(share, "Restore files");
    await this.button("Take a snapshot").click();
    await this.page.getByRole("link", { name: /^Browse (?!scheduled)/ }).waitFor();
  }

  /** Puts a file back from the snapshot that `takeSnapshot` has taken. */
  async restore(file: string): Promise<void> {
    await this.page.getByRole("link", { name: /^Browse (?!scheduled)/ }).click();
    await this.button(`Restore ${file}`).click();
    await this.dialog.getByText("Restore in its old place").click();
    await this.confirm("replace current version");
    await this.closeDialog();
  }

  /** Fails on a serious accessibility violation or a horizontal scroll bar, and keeps a picture under this name. */
  async inspect(name: string): Promise<void> {
    await this.page.locator(".loading").first().waitFor({ state: "hidden" });
    await picture(this.page, name, !(await this.dialog.first().isVisible()));
    if (await this.page.evaluate("typeof axe === 'undefined'"))
      await this.page.evaluate(await readFile(axePath, "utf8"));
    expect.soft(await this.page.evaluate(seriousViolations), name).toEqual([]);
    const overflow = "document.documentElement.scrollWidth - document.documentElement.clientWidth";
    expect.soft(await this.page.evaluate(overflow), `the overflow of ${name}`).toBe(0);
  }

  /** Inspects each view in the navigation. The pictures are named `PREFIX-VIEW`. */
  async inspectViews(prefix: string): Promise<void> {
    for (const view of await this.page.locator(".sidebar nav a").allTextContents()) {
      await this.go(view);
      await this.inspect(`${prefix}-${view.toLowerCase().replaceAll(" ", "-")}`);
    }
  }

  async use(device: "desktop" | "phone", colorScheme: "light" | "dark"): Promise<void> {
    await this.page.setViewportSize(
      device === "phone" ? { width: 360, height: 740 } : { width: 1280, height: 900 },
    );
    await this.page.emulateMedia({ colorScheme });
  }

  /** Inspects the screen at the width of a phone and of a desktop. */
  async inspectBothWidths(name: string): Promise<void> {
    for (const device of ["phone", "desktop"] as const) {
      await this.use(device, "light");
      await this.inspect(`${name}-${device}`);
    }
  }

  /** Moves the browser to a time zone. The hosts of a lab keep theirs. */
  async useZone(timezoneId: string): Promise<void> {
    const session = await this.page.context().newCDPSession(this.page);
    await session.send("Emulation.setTimezoneOverride", { timezoneId });
    await this.page.reload();
    await this.sees(`Times are shown in the time zone ${timezoneId}`);
  }

  /** For `afterEach`: prints what a failed test has left on the screen, and clears the way for the next test. */
  async endTest(hasFailed: boolean): Promise<void> {
    if (hasFailed) process.stdout.write(`${await this.page.innerText("body")}\n`);
    await this.closeDialog();
    expect(this.faults.splice(0)).toEqual([]);
  }
}
