import type { UnitStatus } from "./runner.ts";

const signalBase = 128;

/** The `lastExit` of a program that SIGKILL has ended, which is what the kernel sends when memory runs out. */
export const killedExit = signalBase + 9;

/** Describes how a unit's last run ended. */
export function exitText(lastExit: UnitStatus["lastExit"]): string {
  if (lastExit === null) return "ended; its exit status is not known";
  return lastExit > signalBase
    ? `killed by signal ${lastExit - signalBase}`
    : `ended with status ${lastExit}`;
}
