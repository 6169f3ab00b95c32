import { expect, it } from "vitest";
import type { OlderKeyHealth } from "#ceph/command/key-health.ts";
import { olderClientChecks } from "#ceph/plan/key-mutes.ts";
import { keyConditions } from "#features/lifecycle/upgrade/key-conditions.ts";

const daemons = [{ entity: "client.rgw.n1" }];
const checks = olderClientChecks.map((code) => ({ code, count: 1 }));
const mutedBy = (isOurs: boolean) => olderClientChecks.map((code) => ({ code, sticky: false, isOurs }));
const shown = (health: Partial<OlderKeyHealth>, chosen: readonly string[] = []): string[] =>
  keyConditions({ holders: [], checks, mutes: [], ...health }, chosen, daemons).map(
    ({ severity, text }) => `${severity}: ${text}`,
  );

it("warns about the cluster's own older keys, even if the document lists them as chosen", () => {
  const holders = ["osd.0", "client.admin", "client.rgw.n1"];
  expect(shown({ holders }, holders)).toEqual([
    expect.stringMatching(/^warning: 3 of the cluster's own keys/),
  ]);
});

it("reports a chosen key as a notice that suggests no new key", () => {
  const found = shown({ holders: ["client.laptop"], mutes: mutedBy(true) }, ["client.laptop"]);
  expect(found).toEqual([expect.stringMatching(/^info: .*client\.laptop/)]);
  expect(found[0]).not.toMatch(/rekey|upgrade/);
});

it("warns about a key that nobody chose, even while our mutes are still in place", () => {
  expect(shown({ holders: ["client.laptop", "client.b"], mutes: mutedBy(true) }, ["client.laptop"])).toEqual([
    expect.stringMatching(/^warning: .*: client\.b\. .*keep-older/),
    expect.stringMatching(/^info: /),
  ]);
});

it("honours an operator's mutes", () => {
  expect(shown({ holders: ["client.b"], mutes: mutedBy(false) })).toEqual([]);
});

it("warns if Ceph accepts the older type for nobody, or still uses it for tickets", () => {
  expect(shown({})).toEqual([expect.stringMatching(/^warning: Ceph still accepts/)]);
  const tickets = [...checks, { code: "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE", count: 1 }];
  expect(shown({ holders: ["client.a"], checks: tickets, mutes: mutedBy(true) }, ["client.a"])[0]).toMatch(
    /^warning: .*expire by themselves/,
  );
});
