import type { CliIo } from "#cli/io.ts";
import { readKey, readLogin } from "#cli/secret-input.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { parseLocation } from "./location.ts";

/** An SMB address without a user signs in as a guest, unless a credentials file names a user. Throws USAGE. */
export async function readCredentials(
  { io }: { readonly io: CliIo },
  from: string,
  { passwordFile, sshKeyFile }: { readonly passwordFile?: string; readonly sshKeyFile?: string },
): Promise<{ user?: string; password?: string; ssh_key?: string }> {
  const location = parseLocation(from);
  if (sshKeyFile !== undefined) return { ssh_key: await readKey(io, sshKeyFile, "SSH key") };
  const inAddress = "user" in location ? location.user : null;
  if (inAddress === null && passwordFile === undefined) return {};
  const { password, ...inFile } = await readLogin(io, {
    what: "password for the server",
    file: passwordFile,
  });
  const parts: readonly (string | undefined)[] = inAddress?.split("\\").reverse() ?? [];
  const [user = inFile.user, domain = location.kind === "smb" ? inFile.domain : undefined] = parts;
  if (user === undefined) return { password };
  if (inFile.user !== undefined && inFile.user.toLowerCase() !== user.toLowerCase()) {
    throw new MicrocephError(
      "USAGE",
      `the address names the user ${user}, but the credentials file names another user`,
      {
        hint: "Remove the user from the address, or use another file.",
      },
    );
  }
  return { user: domain === undefined ? user : `${domain}\\${user}`, password };
}
