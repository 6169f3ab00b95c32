import type { Survival } from "../../../src/features/storage/capacity/contract.ts";

/** The text of `Survives` without its remarks about slow system disks and single gateways, which any lab may have. */
export function toleratedFailures(survives: Pick<Survival, "text"> | undefined): string {
  return survives?.text.replace(/; (?:the interruption can last minutes,|but the) .*/, "") ?? "";
}
