import type { Admission } from "#api/contract/mesh-status.ts";
import { left } from "#cli/render/words.ts";

/** One sentence per line, short enough for `status`. */
export const openAdmissionWarning: readonly string[] = [
  "Any new machine on this network can join and read all data.",
  "To require your approval, run: microceph mesh admission approve",
];

/** What an admission policy means, in one sentence. */
export function admissionText(admission: Admission, asOf: string): string {
  const { mode, until } = admission;
  switch (mode) {
    case "auto": {
      if (admission.isFounding)
        return "auto: admits new nodes until the cluster stores data, for a day at most";
      const end =
        until === null ? "does not expire" : `changes to "approve" in ${left(until, asOf) ?? "a moment"}`;
      return `auto: admits every new node; ${end}`;
    }
    case "approve":
      return "approve: new nodes wait until you approve them";
    case "closed":
      return "closed: no new nodes are admitted";
  }
}
