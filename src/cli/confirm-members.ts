import { confirmFounders, foundersHeading, foundersQuestion } from "#api/confirm-founders.ts";
import type { Founder } from "#api/contract/mesh-status.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { answersYes, isPerson } from "./question.ts";
import { line } from "./render/words.ts";
import type { Session } from "./session.ts";

/**
 * Ends the founding period before a command stores the cluster's first data, and names the members. A person at a
 * terminal must confirm them. Throws CONSENT_NEEDED if the person does not.
 */
export async function confirmMembers(session: Session): Promise<void> {
  const { format, io } = session;
  const tell: Session["tell"] = format === "table" ? session.tell : () => undefined;
  const client = session.client.withoutTarget();
  const { founders } = await client.founding().catch((error: unknown) => {
    // During an update, the daemon may still be 0.4.0, which lacks the route.
    if (isMicrocephError(error, "NOT_FOUND")) return { founders: null };
    throw error;
  });
  if (founders === null) return;
  await confirmFounders(founders, {
    areOwn: async (shown) => {
      tell(shown, listText);
      if (!isPerson(session)) return true;
      const areOwn = await answersYes(io, foundersQuestion);
      if (io.signal.aborted) throw new MicrocephError("CANCELLED", "nothing was created");
      return areOwn;
    },
    end: (request) => client.endFounding(request),
    refusal: (message, hint) => new MicrocephError("CONSENT_NEEDED", message, { hint }),
  });
  tell(
    "A new machine now joins only with your approval or with the line from `microceph cluster add`.",
    line,
  );
}

function listText(founders: readonly Founder[]): string {
  const lines = founders.map(({ name, address }) => `  ${name}${address === null ? "" : `  ${address}`}\n`);
  return `${foundersHeading}\n${lines.join("")}`;
}
