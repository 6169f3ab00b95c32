// The command and the web page complete the line themselves, so that no job ever stores its token.
import { shellWord } from "#ids/shell-word.ts";

export const asRoot = "$([ $(id -u) = 0 ] || command -v sudo)";

/**
 * Extends the line that installs the package, so that the machine joins the token's cluster and no other. The token is
 * no program's argument, because sudo logs arguments, and other users can read them.
 */
export function joinLine(installLine: string, token: string): string {
  return `${installLine} shut && echo ${shellWord(token)} | ${asRoot} microceph cluster join -`;
}
