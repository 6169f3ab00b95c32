import { useState } from "preact/hooks";
import { call, Refusal } from "../../api.ts";

/** Null unless the target is a share that exists. A target without a kind is a share. */
async function instanceOf(target: string): Promise<string | null> {
  const name = /^(?:share:)?([^:]+)$/.exec(target)?.[1];
  if (name === undefined) return null;
  try {
    return (await call("share", { name })).instance ?? null;
  } catch (error) {
    if (Refusal.of(error).code === "NOT_FOUND") return null;
    throw error;
  }
}

/**
 * Returns a check that throws a Refusal if another share has taken the target's name since the dialog was opened.
 * Scheduled snapshots have the same names in every share, so the request would otherwise succeed on the wrong share.
 */
export function useSameShare(target: string): () => Promise<void> {
  const [opening] = useState(() => Promise.allSettled([instanceOf(target)]));
  return async () => {
    const [first] = await opening;
    if (first.status === "rejected") {
      const { code, message } = Refusal.of(first.reason);
      throw new Refusal(code, message, "Nothing was changed. Close this dialog, and open it again.");
    }
    const present = await instanceOf(target);
    if (present === null || present === first.value) return;
    throw new Refusal(
      "SHARE_CHANGED",
      `nothing was changed, because ${target.replace(/^share:/, "")} is now the name of another share`,
      "Check what that share contains, and then begin again.",
    );
  };
}
