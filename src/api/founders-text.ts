import type { Founder } from "./contract/mesh-status.ts";

/** What the CLI and the web page ask before a cluster stores its first data. */
export const foundersQuestion = "Are all of these machines yours?";

/** What to do if one of the `founders` is not the owner's. */
export function removalAdvice(founders: readonly Founder[]): string {
  const joining = founders.filter(({ isMember }) => !isMember).map(({ name }) => name);
  return [
    "To remove a machine that is not yours, run `microceph cluster remove NAME --revoke` on one of your own machines.",
    ...(joining.length === 0
      ? []
      : [
          `For a machine that has not finished joining (${joining.join(", ")}), run \`microceph mesh deny NAME\` instead.`,
        ]),
    "Then try again.",
  ].join(" ");
}
