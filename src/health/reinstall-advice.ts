import type { MemberRef } from "./condition.ts";
import { mayRun, say, type Text, worded } from "./text.ts";

/** How to keep the data of a member whose system disk has failed. The page has the button only after the reinstallation. */
export function reinstallAndTakeBack(member: MemberRef): Text {
  const takeBack = worded(mayRun("takeBack", { member, missing: [] }), say`take it back`);
  return say`install MicroCeph Mesh on a new disk without erasing the data disks, admit the {host|node}, and ${takeBack}`;
}
