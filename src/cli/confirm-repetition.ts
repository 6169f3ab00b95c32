import { MicrocephError } from "../errors/microceph-error.ts";
import { line } from "./render/words.ts";
import type { Session } from "./session.ts";

/**
 * Asks the person at a terminal before a command discards data a second time. `findWarning` returns null unless the
 * command looks like a repetition. A script is not asked, because it may repeat the command on purpose, for example to
 * reset an image every night. Throws CONSENT_NEEDED.
 */
export async function confirmRepetition(
  { io, format, tell }: Session,
  findWarning: () => Promise<string | null>,
): Promise<void> {
  if (!io.isInteractive || !io.stdout.isTTY || !io.stderr.isTTY || format !== "table") return;
  const warning = await findWarning();
  if (warning === null) return;
  tell(warning, line);
  if (/^y(?:es)?$/i.test((await io.ask("Continue? [y/N] "))?.trim() ?? "")) return;
  throw new MicrocephError("CONSENT_NEEDED", "nothing was changed, because the command was not confirmed", {
    hint: "To continue, run the command again and answer yes.",
  });
}
