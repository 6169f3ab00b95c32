import { existsSync } from "node:fs";
import { describe, it } from "vitest";
import { isRootless } from "#scripts/lab/machine.ts";
import { hasLoopDevices } from "#test/support/block-devices.ts";
import { labObstacle } from "./lab-obstacle.ts";

/**
 * A suite of lab tests; where no lab can be made it is skipped and its name says why. With CI=true that is a
 * failure: a pipeline must not pass because it tested nothing.
 */
export function labSuite(name: string, tests: () => void): void {
  const obstacle = labObstacle();
  if (obstacle !== undefined && process.env.CI === "true") {
    throw new Error(`${name}: lab tests cannot run here (${obstacle}), and CI=true asks for all of them`);
  }
  describe.skipIf(obstacle !== undefined)(
    obstacle === undefined ? name : `${name} (skipped: ${obstacle})`,
    tests,
  );
}

function rootObstacle(needed: string): string | undefined {
  if (isRootless()) return `${needed} need root`;
  if (!hasLoopDevices) return "this machine forbids loop devices";
  return existsSync("/dev/fuse") ? undefined : "this machine has no /dev/fuse";
}

/** A suite that needs root of the whole machine, with its devices. Otherwise it is skipped, and its name says why. */
export function rootSuite(name: string, needed: string, tests: () => void): void {
  const obstacle = rootObstacle(needed);
  if (obstacle === undefined) labSuite(name, tests);
  else describe.skip(`${name} (skipped: ${obstacle})`, tests);
}

/** Like `rootSuite`, for one test. */
export function rootTest(name: string, needed: string, test: () => Promise<void>, timeoutMs?: number): void {
  const obstacle = rootObstacle(needed);
  if (obstacle === undefined) it(name, test, timeoutMs);
  else it.skip(`${name} (skipped: ${obstacle})`, test);
}
