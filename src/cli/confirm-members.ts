import type { Founder } from "../api/contract/mesh-status.ts";
import { foundersQuestion, removalAdvice } from "../api/founders-text.ts";
import { MicrocephError } from "../errors/microceph-error.ts";
import { answersYes, isPerson } from "./question.ts";
import type { Session } from "./session.ts";

/**
 * Ends the founding period before a command stores the cluster's first data, and names the members. A person at a
 * terminal must confirm them. Throws CONSENT_NEEDED if the person does not.
 */
export async function confirmMembers(session: Session): Promise<void> {
  const { format, io, tell } = session;
  const client = session.client.withoutTarget();
  const { founders } = await client.founding();
  if (founders === null) return;
  if (!isPerson(session)) {
    const ended = await client.endFounding();
    if (format === "table") tell(ended.founders, (all) => `${listText(all)}${endText}`);
    return;
  }
  const areOwn = (shown: readonly Founder[]): Promise<boolean> => {
    tell(shown, listText);
    return answersYes(io, foundersQuestion);
  };
  const isConfirmed = await areOwn(founders);
  io.signal.throwIfAborted();
  const ended = await client.endFounding();
  // Another machine can join while the question waits for its answer.
  const hasGrown = ended.founders.some(({ id }) => !founders.some((known) => known.id === id));
  if (!isConfirmed || (hasGrown && !(await areOwn(ended.founders)))) {
    const message =
      "nothing was created, because you did not confirm the members. New machines now need your approval";
    throw new MicrocephError("CONSENT_NEEDED", message, { hint: removalAdvice(ended.founders) });
  }
  tell(endText, (text) => text);
}

const endText =
  "A new machine now joins only with your approval or with the line from `microceph cluster add`.\n";

function listText(founders: readonly Founder[]): string {
  const lines = founders.map(({ name, address }) => `  ${name}${address === null ? "" : `  ${address}`}\n`);
  return `These machines have formed the cluster, and each can read everything that you store in it:\n${lines.join("")}`;
}
