import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { answersYes, isPerson } from "./question.ts";
import { line } from "./render/words.ts";
import type { Session } from "./session.ts";

/**
 * Sends a request that the daemon refuses if it would discard data a second time. Without `--yes`, a person at a
 * terminal is then asked, and a script gets the refusal. Throws CONSENT_NEEDED.
 */
export async function confirmRepetition<Reply>(
  session: Session,
  yes: boolean | undefined,
  send: (consent: { readonly repeat?: true }) => Promise<Reply>,
): Promise<Reply> {
  try {
    return await send(yes ? { repeat: true } : {});
  } catch (error) {
    if (!isMicrocephError(error, "CONSENT_NEEDED") || !isPerson(session)) throw error;
    session.tell(error.message, line);
  }
  if (await answersYes(session.io, "Continue?")) return send({ repeat: true });
  throw new MicrocephError("CONSENT_NEEDED", "nothing was changed, because the command was not confirmed", {
    hint: "To continue, run the command again and answer yes.",
  });
}
