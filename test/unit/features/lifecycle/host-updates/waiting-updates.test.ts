import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { LocalHost } from "#features/lifecycle/host-updates/local-host.ts";
import {
  waitingUpdatesConditions,
  waitingUpdatesReconciler,
} from "#features/lifecycle/host-updates/waiting-updates.ts";
import { adoptedMember, n1 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

it("runs apt only after a change, reports its findings, and warns once a source has failed for over a week", async () => {
  const stateDir = mkdtempSync(join(tmpdir(), "waiting-updates-"));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  mkdirSync(join(stateDir, "host-task/apt"), { recursive: true });
  const facts = {};
  const member = partialMember({
    self: n1,
    options: { settings: { stateDir } },
    deps: { now: () => 1000 },
    journal: adoptedMember({}).journal,
    document: { view: () => ({ nodes: { [n1]: facts }, labels: {} }) },
    presence: { stateOf: () => "alive" },
    reconcilers: {
      report: (_: unknown, systemUpdates: unknown) => void Object.assign(facts, { systemUpdates }),
    },
  });
  let found = "installable=a\nfailingSince=1\nfetchError=no route";
  const runScript = vi.fn(async () => {
    writeFileSync(join(stateDir, "host-task/apt/state"), `bootId=b\nsources=1\nlistedAt=1\n${found}`);
    return "";
  });
  const host: LocalHost = {
    installation: "deb",
    canReboot: true,
    bootId: "b",
    runScript,
    isDpkgBusy: () => false,
    reboot: vi.fn(),
  };
  const reconciler = waitingUpdatesReconciler(member, host, [join(stateDir, "status")]);
  const conditions = async (days: number): Promise<string[]> => {
    await reconciler.run(new AbortController().signal);
    return waitingUpdatesConditions(member, days * 86_400_000).map(
      ({ severity, code }) => `${severity} ${code}`,
    );
  };
  expect(await conditions(7)).toEqual(["info SYSTEM_UPDATES_AVAILABLE", "info SYSTEM_UPDATES_INCOMPLETE"]);
  expect(await conditions(9)).toContain("warning SYSTEM_UPDATES_INCOMPLETE");
  expect(runScript).toHaveBeenCalledTimes(1);
  found = "";
  writeFileSync(join(stateDir, "status"), "");
  expect(await conditions(9)).toEqual([]);
});
