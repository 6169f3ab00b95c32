import { expect, it } from "vitest";
import {
  isDamage,
  isExpectedOutage,
  type OwnSituation,
  restartsDaemons,
} from "#features/monitoring/alerts/member-view.ts";

const alone: OwnSituation = {
  handle: "n1",
  uptimeMs: 3_600_000,
  hasQuorum: false,
  isInMaintenance: false,
  reachesOthers: false,
  seesDamage: false,
  shutdown: new Map(),
};
const shutdown = (returned: boolean): OwnSituation["shutdown"] =>
  new Map([["n1", { returned, maintenance: true }]]);

it.each<[string, Partial<OwnSituation>, boolean]>([
  ["has lost the others", {}, false],
  ["has just started and waits for the others", { uptimeMs: 30_000 }, true],
  ["has just started and has a quorum", { uptimeMs: 30_000, hasQuorum: true }, false],
  ["is unplugged during its maintenance", { isInMaintenance: true }, true],
  ["is in maintenance and reaches another member", { isInMaintenance: true, reachesOthers: true }, false],
  [
    "has just rebooted in maintenance",
    { isInMaintenance: true, reachesOthers: true, uptimeMs: 90_000 },
    true,
  ],
  ["is being shut down", { shutdown: shutdown(false) }, true],
  ["started five minutes ago after a shutdown", { shutdown: shutdown(true), uptimeMs: 300_000 }, true],
  ["started an hour ago after a shutdown", { shutdown: shutdown(true), reachesOthers: true }, false],
  ["is still alone an hour after a shutdown", { shutdown: shutdown(true), isInMaintenance: true }, false],
  ["finds damage after a shutdown", { shutdown: shutdown(true), uptimeMs: 90_000, seesDamage: true }, false],
])("a member that %s", (_name, changes, isQuiet) => {
  expect(isExpectedOutage({ ...alone, ...changes })).toBe(isQuiet);
});

it.each([
  ["DISK_HUNG", true],
  ["DISK_FAILED", true],
  ["SYSTEM_DISK_FAILED", true],
  ["CLUSTER_STARTING", false],
])("decides whether %s is reported during a start: %s", (code, expected) => {
  expect(isDamage({ code, data: null })).toBe(expected);
});

it.each([
  ["a reboot", "reboot", 10, true],
  ["an operator's maintenance that has just begun", undefined, 1, true],
  ["an operator's maintenance that began an hour ago", undefined, 60, false],
  ["a shutdown of the cluster", "shutdown", 1, false],
])("decides whether daemons may be restarting during %s", (_name, owner, minutes, expected) => {
  const record = { at: new Date(0).toISOString(), noout: true, stopped: [], owner };
  expect(restartsDaemons(record, minutes * 60_000)).toBe(expected);
});
