// Each change of the page is repeated, made on an object that is gone, and made while a host is off. The page's
// message and the history must agree with the cluster's state. The tests run in order.
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Outcome, OutcomeKind } from "#api/contract/outcome.ts";
import type { PlacedReport } from "#api/contract/services.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { PageCaller } from "#test/lab/support/changes/page-caller.ts";
import {
  concurrentGroups,
  type Effect,
  keptFile,
  keptShare,
  lastGroup,
  passphrase,
  type Scene,
  type Trial,
} from "#test/lab/support/changes/trials.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const patiently = { timeout: 20_000, interval: 500 };
const password = "the password of bob";

/** Whether the value, or anything inside it, has these fields. */
function contains(value: unknown, part: object): boolean {
  if (typeof value !== "object" || value === null) return false;
  const hasFields = Object.entries(part).every(([key, wanted]) =>
    isDeepStrictEqual(Reflect.get(value, key), wanted),
  );
  return hasFields || Object.values(value).some((inner) => contains(inner, part));
}

labSuite("the changes of the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let page: PageCaller;
  let pageHost = "";
  let scene: Scene;
  let receiver: Disposable | undefined;

  async function holds({ view, input, has, lacks }: Effect): Promise<boolean> {
    const reply = await page.ask(view, input).catch((error: unknown) => {
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    });
    return has ? contains(reply, has) : !contains(reply, lacks ?? {});
  }

  async function attempt(trial: Trial, occasion: string, expected?: OutcomeKind): Promise<Outcome> {
    const { call, input, on, effect } = trial;
    const before = effect && (await holds(effect));
    const outcome = await page.change(call, input, on);
    const { kind, code = "", text } = outcome;
    const label = `${call}, ${occasion}: ${kind} ${code} "${text}"`;
    process.stdout.write(`${label}\n`);
    expect.soft(kind, label).toBe(expected ?? kind);
    expect.soft(["INTERNAL", "PERMISSION_DENIED"], label).not.toContain(code);
    expect.soft(text, label).not.toMatch(/undefined|\[object|^$/);
    if (effect === undefined || kind === "unknown") return outcome;
    if (kind === "failed" || kind === "unchanged") {
      expect.soft(await holds(effect), `the state after ${label}`).toBe(before);
      if (kind === "unchanged") expect.soft(before, `the state before ${label}`).toBe(true);
    } else {
      await expect
        .poll(() => holds(effect), { ...patiently, message: `the state after ${label}` })
        .toBe(true);
    }
    return outcome;
  }

  async function tryWhileOn(trials: readonly Trial[]): Promise<void> {
    for (const trial of trials) {
      const { twice, gone, input } = trial;
      if (!("excuse" in twice)) {
        await attempt(trial, "first", twice[0]);
        await attempt(trial, "repeated", twice[1]);
      }
      if (!("excuse" in gone))
        await attempt(
          { ...trial, input: { ...input, ...gone }, effect: undefined } as Trial,
          "gone",
          "failed",
        );
    }
  }

  async function tryWhileOff(trials: readonly Trial[]): Promise<void> {
    for (const trial of trials) if (typeof trial.off !== "object") await attempt(trial, "off", trial.off);
  }

  /** A group that fails must not leave the others running in the next test. */
  async function inAllGroups(round: Scene["round"], run: (trials: Trial[]) => Promise<void>): Promise<void> {
    const ends = await Promise.allSettled(
      Object.values(concurrentGroups).map((group) => run(group({ ...scene, round }))),
    );
    expect(ends.filter(({ status }) => status === "rejected")).toEqual([]);
  }

  async function expectHistory(): Promise<void> {
    const lines = (
      rows: readonly { readonly action: string; readonly kind: string | undefined }[],
    ): string[] => rows.map(({ action, kind }) => `${action}: ${kind}`).sort();
    const recorded = async (): Promise<string[]> => {
      const rows = (await page.ask("activity", { limit: 1200 })).filter(
        ({ account, action }) => account === "(sign-in link)" && action !== "sign in",
      );
      const unexplained = rows.filter(({ ending }) => ending?.kind !== "changed" && !ending?.reason);
      return lines(
        rows.map((row) => ({ ...row, kind: unexplained.includes(row) ? "no reason" : row.ending?.kind })),
      );
    };
    await expect.poll(recorded, patiently).toEqual(lines(page.made));
  }

  beforeAll(async () => {
    lab = await Lab.up("page-changes", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio, async () => ["loop,2G,1"]);
    await lab.run("n1", ["microceph", "user", "add", "bob"], { input: `${password}\n` });
    await cluster.run("n1", "share", "create", keptShare, "--user", "bob", "--no-vip");
    const host = ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
    const { ip: address } = await lab.node(host);
    pageHost = trio.find((node) => node !== host) ?? "";
    page = await PageCaller.on(lab, pageHost);
    await lab.run(pageHost, [
      "smbclient",
      `//${address}/${keptShare}`,
      "-U",
      `bob%${password}`,
      "-c",
      `put /etc/passwd "${keptFile}"`,
    ]);
    for (const name of ["kept", "spare-1", "spare-2"])
      await cluster.run(pageHost, "snapshot", "create", keptShare, name);
    await lab.run(host, ["mount", "-t", "tmpfs", "none", "/mnt"]);
    await lab.run(host, ["mkdir", "-p", "/mnt/nas", "/mnt/spare-1"]);
    expect(
      await page.change("addBackupTarget", { name: "nas", url: "/mnt/nas", passphrase }, host),
    ).toMatchObject({ kind: "changed" });
    const server = await webhookServer(lab, host);
    receiver = server;
    const osd = (await page.ask("diskHealth")).find(({ node }) => node === host)?.osd ?? -1;
    const { fs } = await page.ask("share", { name: keptShare });
    scene = { round: 1, host, address, osd, webhook: server.url, fs, snapshot: "kept" };
  });
  afterAll(async () => {
    receiver?.[Symbol.dispose]();
    await lab?.down();
  });

  it("reports what a request, its repetition and a request for a missing object have done", () =>
    inAllGroups(1, tryWhileOn));

  it("does the same for nodes and disks", () => tryWhileOn(lastGroup(scene)));

  it("reports a cancelled backup as cancelled, and the cancellation as done", async () => {
    const cancel = async ({ id }: { readonly id: string }): Promise<void> =>
      expect.soft(await page.change("cancelJob", { id }, scene.host)).toMatchObject({ kind: "changed" });
    expect(await page.change("runBackup", { name: "nas" }, scene.host, cancel)).toMatchObject({
      kind: "cancelled",
    });
  });

  it("gives commands the same outcomes", async () => {
    expect
      .soft(await cluster.cli(pageHost, "share", "create", keptShare, "--user", "bob", "--no-vip"))
      .toMatchObject({
        exitCode: 0,
        stderr: expect.stringContaining("already exists"),
      });
    const restore = ["backup", "restore", `share:${keptShare}`, "--from", "nas", "--as", "Fotos Copía 1"];
    expect.soft(await cluster.cli(pageHost, ...restore)).toMatchObject({
      exitCode: 4,
      stderr: expect.stringContaining("nothing was restored"),
    });
  });

  it("records the password changes of a share's user, but no unknown name", async () => {
    const change = (name: string, current_password: string): Promise<unknown> =>
      page.post("/share-password", { name, current_password, password: "a password of his own" });
    await expect(change("bob", "not his password")).rejects.toMatchObject({ code: "PASSWORD_WRONG" });
    await expect(change("mistyped", password)).rejects.toMatchObject({ code: "PASSWORD_WRONG" });
    await change("bob", password);
    expect((await page.ask("activity")).filter(({ account }) => account === "(share user)")).toMatchObject([
      { subject: expect.stringMatching(/^bob from /), outcome: "failed" },
      { subject: expect.stringMatching(/^bob from /), outcome: "done" },
    ]);
  });

  it("has recorded each outcome with its reason", expectHistory);

  it("reports what happens to nodes and disks while their host is off", async () => {
    await cluster.run(pageHost, "cluster", "maintenance", "enter", scene.host, "--force");
    receiver?.[Symbol.dispose]();
    await lab.kill(scene.host, "all");
    const presence = async (): Promise<string | undefined> =>
      (await lab.mesh(pageHost)).members.find(({ name }) => name === scene.host)?.presence;
    await expect.poll(presence, { timeout: 120_000, interval: 1000 }).not.toMatch(/alive|suspect/);
    await tryWhileOff(lastGroup({ ...scene, round: 2 }));
  });

  it("reports what the other requests have done while that host is off", () => inAllGroups(2, tryWhileOff));

  it("has recorded those outcomes too", expectHistory);
});
