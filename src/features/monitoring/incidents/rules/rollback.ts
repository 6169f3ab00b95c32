import { withCodes } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { type Rule, wordingOf } from "../situation.ts";

/** A rolled-back monitor reports healthy OSDs as down. The usual advice to restart or replace them would lose data. */
export const rollback: Rule = ({ disks }, open) =>
  withCodes(open, "MONITOR_ROLLED_BACK").map((condition) => {
    const { code } = condition;
    return {
      id: "rollback",
      code,
      ...wordingOf(condition),
      data: {
        state: "blocked",
        text: say`The newest data is still on the disks, but reads might wait or return old data.`,
      },
      explains: open.filter(
        (symptom) =>
          symptom.code === code ||
          /^(?:OSD_(?:HOST_)?DOWN|PG_(?:AVAILABILITY|DEGRADED)|SLOW_OPS)$/.test(symptom.code),
      ),
      absorbs: ["monitors", ...disks.map(({ osd }) => `osd:${osd}`)],
    };
  });
