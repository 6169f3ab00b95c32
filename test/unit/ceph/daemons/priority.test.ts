import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { describe, expect, it } from "vitest";
import { lowerPriority, restorePriority } from "#ceph/daemons/priority.ts";

/** Whether this process may give itself a better priority: only then it could undo what it does. */
function mayRaise(): boolean {
  const own = getPriority();
  try {
    setPriority(own - 1);
    setPriority(own);
    return true;
  } catch {
    return false;
  }
}

describe("a program that is to go behind others", () => {
  it("goes behind, and beside them again; where that could not be undone nothing is done", async () => {
    const child = spawn("sleep", ["1000"]);
    try {
      await once(child, "spawn");
      const pid = child.pid ?? 0;
      const own = getPriority();
      await lowerPriority(pid);
      expect(getPriority(pid)).toBe(mayRaise() ? Math.min(19, own + 6) : own);
      expect(getPriority()).toBe(own);
      for (const _again of [1, 2]) {
        await restorePriority(pid);
        expect(getPriority(pid)).toBe(own);
      }
    } finally {
      child.kill("SIGKILL");
    }
  });

  it.skipIf(!mayRaise() || !existsSync("/proc/self/autogroup")).each([
    ["takes a session of its own along", true],
    ["leaves a session that it shares with us", false],
  ])("%s", async (_, detached) => {
    const child = spawn("sleep", ["1000"], { detached });
    try {
      await once(child, "spawn");
      const session = (): string => readFileSync(`/proc/${child.pid}/autogroup`, "utf8");
      // Empty in the session of init, where a test may well be started.
      const before = session();
      await lowerPriority(child.pid ?? 0);
      expect(session()).toEqual(detached ? expect.stringContaining("nice 6") : before);
      await restorePriority(child.pid ?? 0);
      expect(session()).toBe(before);
    } finally {
      child.kill("SIGKILL");
    }
  });

  it("may have ended", async () => {
    const child = spawn("true");
    await once(child, "exit");
    await lowerPriority(child.pid ?? 0);
    await restorePriority(child.pid ?? 0);
  });
});
