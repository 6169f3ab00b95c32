import type { Survival } from "../../../src/features/storage/capacity/contract.ts";

/** The text of `Survives` without its remark about slow system disks, which any lab on a busy machine may have. */
export function toleratedFailures(survives: Pick<Survival, "text"> | undefined): string {
  return survives?.text.replace(/; the interruption can last minutes, .*/, "") ?? "";
}
