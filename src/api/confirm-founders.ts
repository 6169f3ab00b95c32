import type { Founder } from "./contract/mesh-status.ts";

// The dialogue of the CLI and the web page before a cluster stores its first data.

export const foundersHeading =
  "These machines belong to the cluster, and each can read everything that you store in it:";
export const foundersQuestion = "Are all of these machines yours?";

export interface FoundersDialogue {
  /** Shows the machines, and returns whether all of them are the owner's. */
  areOwn(founders: readonly Founder[]): Promise<boolean>;
  /** Calls the route `endFounding`. */
  end(request: { confirmed: string[] }): Promise<{ founders: readonly Founder[]; areConfirmed: boolean }>;
  /** Makes the error that follows a "no". */
  refusal(message: string, advice: string): Error;
}

/** Asks about the machines, and ends the founding period after either answer. Throws the dialogue's refusal after a "no". */
export async function confirmFounders(shown: readonly Founder[], dialogue: FoundersDialogue): Promise<void> {
  const areOwn = await dialogue.areOwn(shown);
  const { founders, areConfirmed } = await dialogue.end({
    confirmed: areOwn ? shown.map(({ id }) => id) : [],
  });
  if (areConfirmed) return;
  // Another machine has joined while the question waited for its answer.
  if (areOwn) return confirmFounders(founders, dialogue);
  const message =
    "nothing was created, because you did not confirm the members. New machines now need your approval";
  throw dialogue.refusal(message, removalAdvice(founders));
}

function removalAdvice(founders: readonly Founder[]): string {
  const joining = founders.filter(({ isMember }) => !isMember).map(({ name }) => name);
  return [
    // No button: the page removes a member, but cannot revoke its keys.
    "To remove a machine that is not yours, run `microceph cluster remove NAME --revoke` on one of your own machines.",
    ...(joining.length === 0
      ? []
      : [
          // No button: this belongs with the command above.
          `For a machine that has not finished joining (${joining.join(", ")}), run \`microceph mesh deny NAME\` instead.`,
        ]),
    "Then try again.",
  ].join(" ");
}
