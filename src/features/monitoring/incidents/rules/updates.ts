import { withCodes } from "../../../../health/condition.ts";
import type { Rule } from "../situation.ts";
import { unexplained } from "./unexplained.ts";

/** An update that has stopped at a monitor or an OSD explains why that daemon is down. Its disk needs no replacement. */
export const stoppedUpdate: Rule = (situation, open) =>
  withCodes(open, "ROLLOUT_STOPPED").flatMap((stop) => {
    const { daemon } = stop.subject;
    if (daemon === undefined) return [];
    const id = daemon.replace(/^osd\./, "osd:").replace(/^mon\./, "service:mon:");
    return { ...unexplained(situation, stop, [stop]), data: situation.data(), absorbs: [id] };
  });
