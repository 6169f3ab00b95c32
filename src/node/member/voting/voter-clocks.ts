import { z } from "zod";
import type { PeerId } from "#ids/ids.ts";
import { readFrom } from "../../member-job.ts";
import type { MemberContext } from "../member-context.ts";
import type { CallsMembers, HasClocks } from "../member-roles.ts";

const readTimeoutMs = 2_000;
const clockReply = z.object({ asOf: z.iso.datetime({ offset: true }) });

/** The latest time that the clocks of most voters have reached; null if too few voters answer. */
export async function majorityTime(
  member: CallsMembers & HasClocks & Pick<MemberContext, "voters">,
  signal: AbortSignal,
): Promise<number | null> {
  const voters = member.voters();
  const read = async (peer: PeerId): Promise<number> => {
    if (peer === member.self) return member.deps.now();
    const reply = await readFrom(member, peer, "mesh", { deadlineMs: readTimeoutMs, signal });
    return Date.parse(clockReply.parse(reply).asOf);
  };
  const times = (await Promise.allSettled(voters.map(read))).flatMap((result) =>
    result.status === "fulfilled" ? [result.value] : [],
  );
  return times.sort((a, b) => b - a)[Math.floor(voters.length / 2)] ?? null;
}
