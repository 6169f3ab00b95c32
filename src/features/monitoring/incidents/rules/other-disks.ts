import { withCodes } from "#health/condition.ts";
import type { Rule } from "../situation.ts";
import { unexplained } from "./unexplained.ts";

/** One incident for each member with a failing disk that holds no OSD, so that a second member raises its own alert. */
export const otherDisks: Rule = (situation, open) =>
  [...Map.groupBy(withCodes(open, "HOST_DISK_FAILING"), ({ subject }) => subject.member?.id)].flatMap(
    ([member, own]) => (own[0] ? { ...unexplained(situation, own[0], own), id: `host-disk:${member}` } : []),
  );
