import { expect, it } from "vitest";
import type { ShareEndpoint } from "#features/access/shares/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { backupHeadline, backupProblem, sharesHeadline, spaceForecast } from "#web/model/daily-answers.ts";
import { shareState } from "#web/model/share-state.ts";

const now = Date.parse("2026-03-01T12:00:00Z");
const inHours = (hours: number): string => new Date(now + hours * 3_600_000).toISOString();
const endpoint = (problem: string | null): ShareEndpoint => ({
  ...{ protocol: "smb", read_only: false, address: null, host_name: null, port: null },
  problem,
});
const unknownData = { data: { state: "unknown" } } as Incident;

it.each([
  [[], [], "None yet"],
  [[[null]], [], "Available"],
  [[[null], [null, null]], [], "All 2 available"],
  [[[null], [null, "down"]], [], "1 of 2 available"],
  [[[null], []], [], "1 of 2 available"],
  [[["down"], ["down"]], [], "All 2 unavailable"],
  [[[null], [null]], [unknownData], "All 2 may be unavailable"],
])("sums up shares with the problems %j", (shares, incidents, headline) => {
  const states = shares.map((problems) => shareState({ endpoints: problems.map(endpoint) }, incidents));
  expect(sharesHeadline(states)).toBe(headline);
});

it("does not call a share available while its gateway lets nobody write", () => {
  const state = shareState({ endpoints: [{ ...endpoint(null), restriction: "an old Samba" }] }, []);
  expect(state).toEqual({ tone: "warning", label: "Read only", problems: ["an old Samba"] });
});

it.each([
  ["applying", "Applying changes", "Applying changes"],
  ["unknown", "May be unavailable", "1 of 2 available"],
] as const)("shows no outage for a share whose state is %s", (unconfirmed, label, headline) => {
  const states = [{ ...endpoint("unconfirmed"), unconfirmed }, endpoint(null)].map((one) =>
    shareState({ endpoints: [one] }, []),
  );
  expect([states[0]?.label, sharesHeadline(states)]).toEqual([label, headline]);
});

it.each([
  [[], "None yet"],
  [[null], "None yet"],
  [[inHours(-100), null, inHours(-10)], "10 hours ago"],
  [[inHours(-100)], "4 days ago"],
  [[inHours(0.01)], "Just now"],
  [[inHours(24)], "Age unknown"],
])("gives the age of the backups at %j", (times, headline) => {
  const targets = times.map((at) => ({ last_success_at: at }));
  expect(backupHeadline(targets, now)).toBe(headline);
});

it("does not let an earlier success hide a failure", () => {
  const good = { last_success_at: inHours(-1), last_backup: null, last_verify: null };
  const failed = { at: inHours(0), error: "damaged" };
  expect(backupProblem(good)).toBeNull();
  expect(backupProblem({ ...good, last_backup: failed })).toBe("Last attempt failed");
  expect(backupProblem({ ...good, last_verify: failed })).toBe("Check failed");
  expect(backupProblem({ ...good, node_offline: true })).toBe("Its node is offline");
});

it("forecasts the space by the first pool that fills, and promises nothing without a trend", () => {
  const steady = { fullAt: null, growthBytesPerDay: 0 };
  const filling = (hours: number) => ({ fullAt: inHours(hours), growthBytesPerDay: 1 });
  expect(spaceForecast([filling(9_000), steady, filling(2_400)], now)).toContain("about 3 months");
  expect(spaceForecast([filling(-1)], now)).toContain("within a day");
  expect(spaceForecast([steady], now)).toContain("more than 10 years");
  expect(spaceForecast([steady, { ...steady, growthBytesPerDay: null }], now)).toContain("not known");
  expect(spaceForecast([], now)).toContain("not known");
});
