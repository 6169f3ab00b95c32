import { isDeepStrictEqual } from "node:util";
import { expect } from "vitest";
import type { Outcome, OutcomeKind } from "#api/contract/outcome.ts";
import type { PlacedReport } from "#api/contract/services.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { webhookServer } from "../alert-receivers.ts";
import type { LabCluster } from "../cluster.ts";
import { PageCaller } from "./page-caller.ts";
import {
  concurrentGroups,
  deletedFiles,
  type Effect,
  keptFile,
  keptShare,
  passphrase,
  type Scene,
  type Trial,
} from "./trials.ts";

const patiently = { timeout: 20_000, interval: 500 };
/** Of the user bob. */
export const password = "the password of bob";

/** Whether the value, or anything inside it, has these fields. */
function contains(value: unknown, part: object): boolean {
  if (typeof value !== "object" || value === null) return false;
  const hasFields = Object.entries(part).every(([key, wanted]) =>
    isDeepStrictEqual(Reflect.get(value, key), wanted),
  );
  return hasFields || Object.values(value).some((inner) => contains(inner, part));
}

/** Makes the requests of trials, and compares each outcome with the cluster's state. */
export class TrialRun {
  readonly page: PageCaller;
  readonly pageHost: string;
  readonly scene: Scene;
  readonly webhook: Disposable;

  private constructor(page: PageCaller, pageHost: string, scene: Scene, webhook: Disposable) {
    this.page = page;
    this.pageHost = pageHost;
    this.scene = scene;
    this.webhook = webhook;
  }

  /** Creates the scene in a cluster that has disks. If there are several nodes, the page is not on the scene's host. */
  static async prepare(cluster: LabCluster, nodes: readonly string[]): Promise<TrialRun> {
    const { lab } = cluster;
    await lab.run("n1", ["microceph", "user", "add", "bob"], { input: `${password}\n` });
    await cluster.run("n1", "share", "create", keptShare, "--user", "bob", "--no-vip", "--recycle-bin", "7d");
    const host = ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
    const { ip: address } = await lab.node(host);
    const pageHost = nodes.find((node) => node !== host) ?? host;
    const page = await PageCaller.on(lab, pageHost);
    await lab.run(pageHost, [
      "smbclient",
      `//${address}/${keptShare}`,
      "-U",
      `bob%${password}`,
      "-c",
      [
        ...[keptFile, ...deletedFiles].map((file) => `put /etc/passwd "${file}"`),
        ...deletedFiles.map((file) => `del "${file}"`),
      ].join("; "),
    ]);
    for (const name of ["kept", "spare-1", "spare-2"])
      await cluster.run(pageHost, "snapshot", "create", keptShare, name);
    const [disk = ""] = await lab.disk(host, "300M");
    await lab.run(host, ["sh", "-c", `mkfs.ext4 -q ${disk} && mount ${disk} /mnt`]);
    await lab.run(host, ["mkdir", "-p", "/mnt/nas", "/mnt/spare-1"]);
    expect(
      await page.change("addBackupTarget", { name: "nas", url: "/mnt/nas", passphrase }, host),
    ).toMatchObject({ kind: "changed" });
    const server = await webhookServer(lab, host);
    const osd = (await page.ask("diskHealth")).find(({ node }) => node === host)?.osd ?? -1;
    const { fs } = await page.ask("share", { name: keptShare });
    await page.change("connectClient", { kind: "linux", name: "guest", size: 2 ** 26 });
    await page.change("disconnectClient", { name: "guest" });
    const { name = "", id = "" } = (await page.ask("images")).images[0] ?? {};
    const scene = {
      round: 1,
      host,
      address,
      osd,
      webhook: server.url,
      fs,
      snapshot: "kept",
      image: { name, id },
    } as const;
    return new TrialRun(page, pageHost, scene, server);
  }

  async #holds({ view, input, has, lacks }: Effect): Promise<boolean> {
    const reply = await this.page.ask(view, input).catch((error: unknown) => {
      if (!isMicrocephError(error, "NOT_FOUND") && !isMicrocephError(error, "GATEWAY_NEEDED")) throw error;
    });
    return has ? contains(reply, has) : !contains(reply, lacks ?? {});
  }

  async #attempt(
    trial: Pick<Trial, "call" | "on" | "effect"> & { readonly input: object },
    occasion: string,
    expected?: OutcomeKind,
  ): Promise<Outcome> {
    const { call, input, on, effect } = trial;
    const before = effect && (await this.#holds(effect));
    const outcome = await this.page.change(call, input as Trial["input"], on);
    const { kind, code = "", text } = outcome;
    const label = `${call}, ${occasion}: ${kind} ${code} "${text}"`;
    process.stdout.write(`${label}\n`);
    expect.soft(kind, label).toBe(expected ?? kind);
    // Each host is either on, or is known to be off.
    expect.soft(kind, label).not.toBe("unknown");
    expect.soft(["INTERNAL", "PERMISSION_DENIED"], label).not.toContain(code);
    expect.soft(text, label).not.toMatch(/undefined|\[object|^$/);
    if (effect === undefined || kind === "unknown") return outcome;
    if (kind === "failed" || kind === "unchanged") {
      expect.soft(await this.#holds(effect), `the state after ${label}`).toBe(before);
      if (kind === "unchanged") expect.soft(before, `the state before ${label}`).toBe(true);
    } else {
      await expect
        .poll(() => this.#holds(effect), { ...patiently, message: `the state after ${label}` })
        .toBe(true);
    }
    return outcome;
  }

  async tryWhileOn(trials: readonly Trial[]): Promise<void> {
    for (const trial of trials) {
      const { call, on, twice, gone, input } = trial;
      if (!("excuse" in twice)) {
        await this.#attempt(trial, "first", twice[0]);
        await this.#attempt(trial, "repeated", twice[1]);
      }
      if (!("excuse" in gone))
        await this.#attempt({ call, input: { ...input, ...gone }, ...(on && { on }) }, "gone", "failed");
    }
  }

  async tryWhileOff(trials: readonly Trial[]): Promise<void> {
    for (const trial of trials)
      if (typeof trial.off !== "object") await this.#attempt(trial, "off", trial.off);
  }

  /** A group that fails must not leave the others running in the next test. */
  async inAllGroups(round: Scene["round"]): Promise<void> {
    const { backups, ...others } = concurrentGroups;
    const run = (group: typeof backups): Promise<void> =>
      this[round === 1 ? "tryWhileOn" : "tryWhileOff"](group({ ...this.scene, round }));
    const ends = await Promise.allSettled(Object.values(others).map(run));
    // The other groups delete shares and buckets, which would make a backup incomplete.
    await run(backups);
    expect(ends.filter(({ status }) => status === "rejected")).toEqual([]);
  }

  async expectHistory(): Promise<void> {
    const lines = (
      rows: readonly { readonly action: string; readonly kind: string | undefined }[],
    ): string[] => rows.map(({ action, kind }) => `${action}: ${kind}`).sort();
    const recorded = async (): Promise<string[]> => {
      const rows = (await this.page.ask("activity", { limit: 1200 })).filter(
        ({ account, action }) => account === "(sign-in link)" && action !== "sign in",
      );
      const unexplained = rows.filter(({ ending }) => ending?.kind !== "changed" && !ending?.reason);
      return lines(
        rows.map((row) => ({ ...row, kind: unexplained.includes(row) ? "no reason" : row.ending?.kind })),
      );
    };
    await expect.poll(recorded, patiently).toEqual(lines(this.page.made));
  }
}
