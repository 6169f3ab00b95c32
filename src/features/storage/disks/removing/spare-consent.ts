import { MicrocephError } from "#errors/microceph-error.ts";
import type { SpareConsent } from "./removal-check.ts";

/** MicroCeph's options of one meaning each; both together have none. Throws USAGE. */
export function spareConsent(request: {
  readonly confirm_crush_downgrade: boolean;
  readonly prohibit_crush_scaledown: boolean;
}): SpareConsent {
  const { confirm_crush_downgrade, prohibit_crush_scaledown } = request;
  if (confirm_crush_downgrade && prohibit_crush_scaledown) {
    throw new MicrocephError("USAGE", "--yes and --prohibit-crush-scaledown cannot be used together");
  }
  return { confirmDowngrade: confirm_crush_downgrade, prohibitScaledown: prohibit_crush_scaledown };
}
