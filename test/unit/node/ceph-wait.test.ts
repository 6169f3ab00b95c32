import { beforeEach, expect, it } from "vitest";
import { cephWaitTimeoutMs, untilCephAnswers, untilFirstMonitor } from "#node/ceph-wait.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";

/** Milliseconds until Ceph answers. */
let awayMs: number;
let troubles: string[];
let steps: Set<string>;

beforeEach(() => {
  awayMs = Number.POSITIVE_INFINITY;
  troubles = [];
  steps = new Set();
});

function clusterWithout(): MemberContext {
  let now = 0;
  return partialMember({
    deps: { steadyNow: () => now },
    voter: { quorumTroubles: () => troubles },
    whenCephAnswers: async (onWait: () => void) => {
      for (; now < awayMs; now += 1_000) onWait();
      return "fsid";
    },
  });
}
const tools = (isResumed = false) => ({
  isResumed,
  signal: new AbortController().signal,
  report: (_progress: number, step: string) => void steps.add(step),
});

it("a job that has done nothing yet says what helps while Ceph is silent, and ends", async () => {
  await expect(untilCephAnswers(clusterWithout(), tools())).rejects.toMatchObject({
    code: "CEPH_UNREACHABLE",
    message: expect.stringContaining("nothing was changed"),
  });
  expect([...steps]).toEqual([
    "waiting for Ceph's monitors; to see which nodes are offline, run: microceph mesh status",
  ]);
});

it("a job that was begun before is completed, however long Ceph stays away", async () => {
  awayMs = 10 * cephWaitTimeoutMs;
  await untilCephAnswers(clusterWithout(), tools(true));
});

it("a founding says why the first monitor does not start, and ends", async () => {
  troubles = ["not done yet: Ceph's first monitor (port 3300 is in use)"];
  await expect(untilFirstMonitor(clusterWithout(), tools())).rejects.toMatchObject({
    code: "CEPH_UNREACHABLE",
    message: expect.stringContaining("port 3300 is in use"),
  });
  expect([...steps][0]).toMatch(/^starting Ceph's first monitor; not done yet: .*port 3300/);
});

it("a founding on a slow host is waited for while nothing has failed", async () => {
  awayMs = 10 * cephWaitTimeoutMs;
  expect(await untilFirstMonitor(clusterWithout(), tools())).toBe("fsid");
});
