import { expect, it } from "vitest";
import { enableReplicationRequest } from "#features/protection/replication/contract.ts";
import { type EnableFacts, familiesOf, planEnable } from "#features/protection/replication/enable-plan.ts";
import type { SurveyedPool } from "#features/protection/replication/survey.ts";
import { image, mirrored, pool } from "./samples.ts";

const bySnapshots = { type: "snapshot", schedule: "5m" };
const unmirrored = { mode: null, peers: [] };

function plan(request: object, own: SurveyedPool, facts: Partial<EnableFacts> = {}) {
  const parsed = enableReplicationRequest.parse({ pool: "vms", remote: "west", ...request });
  return planEnable(parsed, {
    own,
    pools: [own],
    remoteMode: own.mode,
    remotePools: [],
    remoteImages: [],
    clients: [],
    ...facts,
  });
}
const names = (images: readonly { readonly image: string }[]): string[] => images.map((one) => one.image);

it("refuses journal mode for the images of kernel clients, even while they are not mapped", () => {
  const own = pool([image("a")], unmirrored);
  const laptop = { name: "laptop", kind: "linux", pool: "vms", image: "a" } as const;
  const cluster = { name: "k8s", kind: "kubernetes", pool: "vms", image: null } as const;
  expect(() => plan({ image: "a" }, own, { clients: [laptop] })).toThrow("vms/a (laptop)");
  expect(() => plan({}, pool([], unmirrored), { clients: [cluster] })).toThrow("the images of vms (k8s)");
  expect(names(plan(bySnapshots, own, { clients: [laptop, cluster] }).images)).toEqual(["a"]);
  expect(plan({}, own, { clients: [{ ...cluster, kind: "libvirt" }] }).mode).toBe("pool");
});

it("enables parents before their clones, and converts clones before their parents", () => {
  const journal = mirrored("journal");
  const own = pool([image("a", { ...journal, parent: "vms/b" }), image("b", journal)], { mode: "pool" });
  expect(() => plan(bySnapshots, own)).toThrow("west would delete its copies of vms/a, vms/b");
  const { images, converted, mode } = plan({ ...bySnapshots, confirmed: true }, own);
  expect([names(images), names(converted), mode]).toEqual([["b", "a"], ["a", "b"], "image"]);
});

it("converts one family of clones at a time, and the finished images last", () => {
  const journal = mirrored("journal");
  const own = pool([
    image("done", mirrored("snapshot")),
    image("base", journal),
    image("interrupted", { notes: { converting: "id-interrupted" } }),
    image("clone", { ...journal, parent: "vms/base" }),
  ]);
  const families = familiesOf(plan({ ...bySnapshots, confirmed: true, skip_auto_enable: true }, own));
  expect(families.map(names)).toEqual([["base", "clone"], ["interrupted"], ["done"]]);
});

it("asks before the other site's own images are mirrored to this site", () => {
  const own = pool([image("a")], unmirrored);
  const facts = { remoteImages: ["a", "big"] };
  expect(() => plan(bySnapshots, own, facts)).toThrow("the images vms/big of west");
  expect(plan({ ...bySnapshots, confirmed: true }, own, facts).notes[0]).toContain("vms/big");
  expect(plan({ ...bySnapshots, image: "a" }, own, facts).notes).toEqual([]);
});

it("leaves excluded and unfinished images out, but not a clone that has inherited the exclusion", () => {
  const notes = { excluded: "id-a" };
  const own = pool([image("a", { notes }), image("b", { notes }), image("microceph-restore-1")], {
    mode: "pool",
  });
  expect(plan({}, own)).toMatchObject({
    images: [{ image: "b" }],
    notes: [expect.stringContaining("vms/a")],
  });
  expect(plan({ image: "a" }, own)).toMatchObject({ mode: "pool", images: [{ image: "a" }] });
  expect(() => plan({ image: "b" }, own)).toThrow("already mirrored as a whole");
});

it("announces a data pool that the other site lacks", () => {
  const own = pool([image("a", { dataPool: "coded" })], unmirrored);
  expect(plan({}, own).notes).toEqual([expect.stringContaining("will not use the data pool coded")]);
  expect(plan({}, own, { remotePools: ["coded"] }).notes).toEqual([]);
});
