// rclone's errors name its own functions and the protocol's steps, so the usual ones are explained here.
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { type ImportSource, knownHostsFile, sourceTitle } from "./sources.ts";

const explanations: readonly { readonly pattern: RegExp; readonly reason: string; readonly hint: string }[] =
  [
    {
      pattern: /logon is invalid|unable to authenticate/,
      reason: "it does not accept the user's name with this password or key",
      hint: "Use the name and the password that the user has on that server.",
    },
    {
      pattern: /Network Name Not Found/,
      reason: "it has no share with this name",
      hint: "Check the name of the share in the source's address.",
    },
    {
      pattern: /initialize SMB: permission denied/,
      reason: "it does not let this user open the share",
      hint: "Name a user who may read the share, as in smb://USER@HOST/SHARE. Without a user, the import signs in as a guest.",
    },
    {
      pattern: /directory not found/,
      reason: "it has no such folder",
      hint: "Check the path in the source's address, and the folder that you have chosen to import.",
    },
  ];

/** `state` is the directory with the servers' host keys. */
export function sourceFailure(source: ImportSource, message: string, state: string): MicrocephError {
  const known = "host" in source ? explanations.find(({ pattern }) => pattern.test(message)) : undefined;
  const hint =
    source.kind === "ssh" && message.includes("key mismatch")
      ? `If you have reinstalled the server, delete the file ${knownHostsFile(source, state)}.`
      : known?.hint;
  const reason = known?.reason ?? message.replace(/^(?:error in ListJSON|NewFs): /, "");
  return new MicrocephError("IMPORT_SOURCE_FAILED", `cannot read ${sourceTitle(source)}: ${reason}`, {
    ...(hint !== undefined && { hint }),
  });
}
