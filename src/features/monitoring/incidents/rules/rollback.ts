import type { Rule } from "../situation.ts";
import { withCodes } from "../symptoms.ts";
import { actionOf, problemAndRemedy, sentence } from "../words.ts";

/** A rolled-back monitor reports healthy OSDs as down. The usual advice to restart or replace them would lose data. */
export const rollback: Rule = ({ disks }, open) =>
  withCodes(open, "MONITOR_ROLLED_BACK").map(({ code, text }) => {
    const { problem, remedy } = problemAndRemedy(text);
    return {
      id: "rollback",
      code,
      title: sentence(problem),
      data: {
        state: "blocked",
        text: "The newest data is still on the disks, but reads might wait or return old data.",
      },
      action: actionOf(remedy ?? ""),
      explains: open.filter(
        (symptom) =>
          symptom.code === code ||
          /^(?:OSD_(?:HOST_)?DOWN|PG_(?:AVAILABILITY|DEGRADED)|SLOW_OPS)$/.test(symptom.code),
      ),
      absorbs: ["monitors", ...disks.map(({ osd }) => `osd:${osd}`)],
    };
  });
