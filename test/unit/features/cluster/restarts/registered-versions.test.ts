import { describe, expect, it } from "vitest";
import { planMissed, type RollingFacts } from "#ceph/plan/rolling.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readRegisteredVersions } from "#features/cluster/restarts/registered-versions.ts";

const former = "ceph version 18.2.7 (6b0e98) reef (stable)";
const installed = "ceph version 20.2.4 (7f793c) tentacle (stable)";

function managerAt(running: string): RollingFacts {
  return {
    daemons: [{ type: "mgr", id: "n2", host: "n2", running, active: false, down: false }],
    services: [],
    installed: new Map([["n2", installed]]),
    requiredRelease: "reef",
  };
}

/** Ceph gives these replies in turn, and then repeats the last one. */
async function readAfter(restarted: string[], replies: (RollingFacts | Error)[], deadlineMs = 60_000) {
  const awaited: string[] = [];
  const read = async () => {
    const reply = (replies.length > 1 ? replies.shift() : replies[0]) ?? expect.unreachable();
    if (reply instanceof Error) throw reply;
    return reply;
  };
  const { daemons } = await readRegisteredVersions(read, restarted, {
    signal: new AbortController().signal,
    missed: (facts) => planMissed(facts, false, []),
    onWait: (names) => awaited.push(...names),
    deadlineMs,
    intervalMs: 0,
  });
  return { running: daemons[0]?.running, awaited };
}

describe("readRegisteredVersions", () => {
  it("waits until Ceph reports the new version of a restarted daemon", async () => {
    const replies = [managerAt(former), managerAt(installed)];
    expect(await readAfter(["mgr.n2"], replies)).toEqual({ running: installed, awaited: ["mgr.n2"] });
  });

  it("does not wait for an outdated daemon that was not restarted", async () => {
    const replies = [managerAt(former), managerAt(installed)];
    expect(await readAfter(["mgr.n1"], replies)).toEqual({ running: former, awaited: [] });
  });

  it("waits for the version of a starting daemon, although nothing was restarted", async () => {
    const unlisted = { ...managerAt(former), daemons: [], starting: [{ type: "mgr", id: "n2", host: "n2" }] };
    expect(await readAfter([], [unlisted, managerAt(former)])).toEqual({
      running: former,
      awaited: ["mgr.n2"],
    });
  });

  it("repeats every query that Ceph does not answer", async () => {
    const silence = new MicrocephError("CEPH_UNREACHABLE", "no monitor answers");
    const replies = [silence, managerAt(former), silence, managerAt(installed)];
    expect(await readAfter(["mgr.n2"], replies)).toMatchObject({ running: installed });
  });

  it("passes on a refusal", async () => {
    const refusal = new MicrocephError("CEPH_REFUSED", "access denied");
    await expect(readAfter(["mgr.n2"], [refusal, managerAt(installed)])).rejects.toBe(refusal);
  });

  it("returns the former version if the daemon does not register in time", async () => {
    expect(await readAfter(["mgr.n2"], [managerAt(former)], 0)).toMatchObject({ running: former });
  });
});
