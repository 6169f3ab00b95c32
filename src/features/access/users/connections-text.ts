import type { ChangedUser } from "./contract.ts";

/** What a new password has done to the user's connections. The web page uses this file too. */
export function connectionsText({ name, applied, sessions_ended: hasEnded }: ChangedUser): string {
  if (hasEnded)
    return `All connections of ${name} have ended. Enter the new password on each of the user's devices.`;
  return applied
    ? `Devices that are signed in as ${name} may stay connected, because a member still runs version 0.4.0. To make all SMB clients sign in again, run \`microceph restart smb\` on the member that runs the SMB gateway.`
    : `Until the gateway applies the change, the old password may still work, and ${name} may stay connected.`;
}
