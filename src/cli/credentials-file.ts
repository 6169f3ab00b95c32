// The credentials file of mount.cifs(8), and the authentication file of smbclient(1).
import { MicrocephError } from "#errors/microceph-error.ts";

export interface Login {
  readonly password: string;
  readonly user?: string | undefined;
  readonly domain?: string | undefined;
}

/** smbclient's form has spaces around the equals sign. For mount.cifs, a space after it belongs to the value. */
const setting = /^\s*(user(?:name)?|pass(?:word|wd)?|dom(?:ain)?|workgroup)(?:\s+=\s*|=)(.*)$/is;

/** Whether a line is a setting or a comment. A single word that begins with `#` is more likely a password. */
export function mayBeginCredentials(line: string): boolean {
  return setting.test(line) || /^#(?:#*$|.*\s)/.test(line);
}

/** Returns null for any other text, including a single setting, which could be a password. Throws USAGE. */
export function parseCredentials(text: string): Login | null {
  const lines = text.split(/[\r\n]/).filter((line) => !/^\s*(?:[#;]|$)/.test(line));
  const settings = lines.map((line) => setting.exec(line)).filter((match) => match !== null);
  if (settings.length < 2 || !setting.test(lines[0] ?? "")) return null;
  const last = (name: RegExp): string | undefined => settings.findLast(([, key = ""]) => name.test(key))?.[2];
  const password = last(/^pass/i);
  if (password === undefined) {
    throw new MicrocephError("USAGE", "the credentials file contains no password", {
      hint: "Add the line password=PASSWORD to the file, and run the command again.",
    });
  }
  const account = `${last(/^dom|^workgroup/i) ?? ""}/${last(/^user/i) ?? ""}`;
  if (/"|(?:^|\/)'|\s[#;]/.test(account)) {
    throw new MicrocephError("USAGE", "the credentials file has quotes or a comment in its user or domain", {
      hint: "Everything after an equals sign is part of the value. Remove the quotes and comments from those lines.",
    });
  }
  const [user, domain] = account.split(/[\\/]/).reverse();
  return { password, user: user?.trim() || undefined, domain: domain?.trim() || undefined };
}
