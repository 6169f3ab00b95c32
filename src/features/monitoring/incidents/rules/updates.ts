import { withCodes } from "#health/condition.ts";
import { say } from "#health/text.ts";
import type { Rule } from "../situation.ts";
import { unexplained } from "./unexplained.ts";

/**
 * The cause of a stop is evidence, because it is too long for a title. An update that has stopped at a monitor or an OSD
 * explains why that daemon is down. Its disk needs no replacement.
 */
export const stoppedUpdate: Rule = (situation, open) =>
  withCodes(open, "ROLLOUT_STOPPED").map((stop) => {
    const { daemon } = stop.subject;
    const evidence = stop.quoted === undefined ? [] : [say`The cause: ${stop.quoted}`];
    const cause = { ...unexplained(situation, stop, [stop]), evidence };
    if (daemon === undefined) return cause;
    const id = daemon.replace(/^osd\./, "osd:").replace(/^mon\./, "service:mon:");
    return { ...cause, data: situation.data(), absorbs: [id] };
  });
