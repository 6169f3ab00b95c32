import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { passwordOf } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

rootSuite("the refusals of the web page", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let web: WebPage;

  const passwords = (password: string): Record<string, string> => ({
    Password: password,
    "Repeat the password": password,
  });
  const open = async (
    view: string,
    button: string,
    fields: Readonly<Record<string, string>>,
  ): Promise<void> => {
    await web.go(view);
    await web.button(button).first().click();
    await web.fill(fields);
  };
  /** Submits the dialog, and returns its only error, which must be at the field with this label. */
  const refusalAt = async (label: string): Promise<string | null> => {
    const text = await web.trySubmit();
    expect(await web.dialog.getByLabel(label, { exact: true }).getAttribute("aria-invalid")).toBe("true");
    expect(await web.dialog.getByRole("alert").count()).toBe(1);
    expect(text).not.toMatch(/microceph |the field|[a-z]_[a-z]/);
    return text;
  };

  beforeAll(async () => {
    lab = await Lab.up("page-refusals", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh(`microceph cluster bootstrap; microceph disk add loop,1G,3
      echo '${passwordOf("alice")}' | microceph user add alice
      echo '${passwordOf("bob")}' | microceph user add bob
      microceph share create 'Fotos München' --user alice --no-vip
      echo 'a long test password' | microceph account add admin
      microceph alert add phone --webhook http://127.0.0.1:9/first`);
    // The one-time link belongs to no account, so it can change the only administrator.
    web = await WebPage.atLink(lab, "n1");
  }, 600_000);
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("offers the password of a user who exists", async () => {
    await open("Share users", "New user", { "User name": "bob", ...passwords("another password") });
    expect(await refusalAt("User name")).toContain("bob already exists");
    await web.inspectBothWidths("refusal-user");
    await web.button("Change password", web.dialog).click();
    await web.sees("Change the password of bob");
    await web.fill(passwords("another password"));
    await web.submit();
  });

  it("offers the password of an account that exists", async () => {
    await open("Accounts", "New account", { Name: "admin", ...passwords("another long password") });
    expect(await refusalAt("Name")).toContain("admin already exists");
    await web.button("Reset password", web.dialog).click();
    await web.sees("Reset the password of admin");
  });

  it("leads back to a channel that exists", async () => {
    await open("Alerts", "Add a channel", { Name: "phone", Address: "http://127.0.0.1:9/second" });
    expect(await refusalAt("Name")).toContain("remove that channel first");
    await web.dialog.getByRole("link", { name: "Go to alerts" }).click();
    await web.dialog.waitFor({ state: "hidden" });
  });

  it("does not split a group's name at a space", async () => {
    await open("Share users", "New user", {
      "User name": "kim",
      ...passwords(passwordOf("kim")),
      Groups: "My Kids",
    });
    expect(await refusalAt("Groups")).toContain("my-kids");
  });

  it("reports a client's name once, although other values are derived from it", async () => {
    await open("Clients", "Connect a client", { Name: "My Laptop" });
    expect(await refusalAt("Name")).toContain("lowercase letters");
  });

  it("refuses a quota that is too large, and reads a decimal comma", async () => {
    await web.go("Shares");
    await web.choose("Fotos München", "Edit");
    await web.fill({ Quota: "9000 PiB" });
    expect(await refusalAt("Quota")).toContain("too large");
    await web.fill({ Quota: "1,5 GB" });
    await web.submit();
    expect(await host.json("share show 'Fotos München'")).toMatchObject({ quota_bytes: 1.5 * 2 ** 30 });
  });

  it("keeps the choices across “All users”, and warns before a share loses its only user", async () => {
    const select = (user: string) => web.dialog.getByLabel(user, { exact: true });
    await web.go("Shares");
    await web.choose("Fotos München", "Edit");
    await select("alice").selectOption("Read only");
    await web.dialog.getByText("All users, also later ones").click();
    await web.dialog.getByText("Only chosen users").click();
    expect([await select("alice").inputValue(), await select("bob").inputValue()]).toEqual(["read", "none"]);
    await select("alice").selectOption("No access");
    await web.sees("no user can open this share", web.dialog);
    await web.closeDialog();
    await web.go("Share users");
    await web.choose("alice", "Remove");
    await web.sees("No other user can open Fotos München", web.dialog);
  });

  it("warns before the only administrator becomes a viewer", async () => {
    await web.go("Accounts");
    await web.choose("admin", "Change role");
    await web.dialog.getByRole("radio", { name: /^Viewer/ }).click();
    await web.sees("admin is the only administrator", web.dialog);
  });
});
