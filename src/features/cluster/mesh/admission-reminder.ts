import type { Session } from "../../../cli/session.ts";
import { openAdmissionWarning } from "./admission-text.ts";

/** For commands that create a place for data: warns while any machine on the network could become an administrator. */
export async function remindOfAdmission({ client, format, tell }: Session): Promise<void> {
  if (format !== "table") return;
  // The command has succeeded, and a missing reminder must not make it fail.
  const admission = await client.admission().catch(() => null);
  if (admission?.mode === "auto") tell(openAdmissionWarning, (lines) => `Warning: ${lines.join(" ")}\n`);
}
