import type { Condition } from "../../../api/contract/health.ts";
import { interfaceProblem } from "../../../node/chosen-interfaces.ts";
import type { DaemonSettings } from "../../../node/settings.ts";
import { warning } from "../../monitoring/status/condition.ts";

/** Mistakes in this node's own settings. */
export function settingsConditions({ name, mistakes = [], interfaces }: DaemonSettings): Condition[] {
  const problem = interfaceProblem(interfaces);
  return [
    ...mistakes.map((mistake) =>
      warning(
        "SETTING_IGNORED",
        `microcephd on ${name} ignores a setting until you correct it and restart microcephd: ${mistake}`,
      ),
    ),
    ...(problem === null ? [] : [warning("INTERFACE_UNUSABLE", `on ${name}, ${problem}`)]),
  ];
}
