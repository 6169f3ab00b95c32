import type { Survival } from "#features/storage/capacity/contract.ts";

/** The text of `Survives` without its remarks about slow system disks, single gateways and space, which any lab may have. */
export function toleratedFailures(survives: Pick<Survival, "text"> | undefined): string {
  return survives?.text.replace(/; (?:the interruption can last minutes,|but) .*/, "") ?? "";
}
