import { MicrocephError } from "#errors/microceph-error.ts";
import { answersYes, isPerson } from "./question.ts";
import { line } from "./render/words.ts";
import type { Session } from "./session.ts";

/**
 * Asks the person at a terminal before a command discards data a second time. `findWarning` returns null unless the
 * command looks like a repetition. A script is not asked, because it may repeat the command on purpose, for example to
 * reset an image every night. Throws CONSENT_NEEDED.
 */
export async function confirmRepetition(
  session: Session,
  findWarning: () => Promise<string | null>,
): Promise<void> {
  if (!isPerson(session)) return;
  const warning = await findWarning();
  if (warning === null) return;
  session.tell(warning, line);
  if (await answersYes(session.io, "Continue?")) return;
  throw new MicrocephError("CONSENT_NEEDED", "nothing was changed, because the command was not confirmed", {
    hint: "To continue, run the command again and answer yes.",
  });
}
