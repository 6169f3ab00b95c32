import { expect, it } from "vitest";
import { type MuteFacts, olderClientChecks, planMutes } from "#ceph/plan/key-mutes.ts";

const raised = (clients: number) =>
  olderClientChecks.map((code, at) => ({ code, count: at === 0 ? clients : 1 }));
const muted = (sticky: boolean, isOurs = true) => olderClientChecks.map((code) => ({ code, sticky, isOurs }));
const one = ["client.a"];
const two = ["client.a", "client.b"];
const settled: MuteFacts = {
  holders: one,
  chosen: one,
  acceptsOlderKeys: true,
  checks: raised(1),
  mutes: muted(false),
};

it.each<[string, Partial<MuteFacts>, string | null]>([
  ["changes nothing in the steady state", {}, null],
  ["mutes before the first chosen key exists", { holders: [], checks: [], mutes: [] }, "sticky"],
  ["keeps the mutes through the creation of a second key", { chosen: two }, "sticky"],
  ["waits until Ceph has counted the second key", { chosen: two, holders: two, mutes: muted(true) }, null],
  ["lets Ceph end the mutes once it has counted the keys", { mutes: muted(true) }, "plain"],
  ["restores missing mutes", { mutes: [] }, "plain"],
  ["unmutes for a key that nobody chose", { holders: two }, "none"],
  ["unmutes when another key takes the place of the chosen one", { holders: ["client.b"] }, "none"],
  ["unmutes for a daemon's key", { holders: [...one, "osd.0"] }, "none"],
  ["unmutes when older keys are accepted for nobody", { holders: [], chosen: [] }, "none"],
  [
    "lets the mutes end with their checks after the last key",
    { holders: [], chosen: [], acceptsOlderKeys: false },
    null,
  ],
  [
    "removes sticky mutes that have no check",
    { holders: [], chosen: [], acceptsOlderKeys: false, checks: [], mutes: muted(true) },
    "none",
  ],
  ["does not remove an operator's mutes", { holders: two, mutes: muted(false, false) }, null],
  ["does not replace an operator's mutes", { mutes: muted(true, false) }, null],
])("%s", (_, change, mute) => {
  expect(planMutes({ ...settled, ...change })).toEqual(
    mute === null ? [] : olderClientChecks.map((code) => ({ code, mute })),
  );
});

it("mutes the checks about daemons and tickets only while the whole cluster has the older type by choice", () => {
  const facts = { ...settled, holders: ["client.admin", "osd.1"], chosen: [], mutes: [] };
  const changes = planMutes({ ...facts, isClusterWide: true });
  expect(changes).toContainEqual({ code: "AUTH_INSECURE_SERVICE_TICKETS", mute: "sticky" });
  const mutes = changes.map(({ code }) => ({ code, sticky: true, isOurs: true }));
  expect(planMutes({ ...facts, mutes, isClusterWide: true })).toEqual([]);
  expect(planMutes({ ...facts, mutes })).toEqual(changes.map(({ code }) => ({ code, mute: "none" })));
});
