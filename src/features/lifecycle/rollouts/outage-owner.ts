import { installationOwner } from "#node/member/maintained.ts";
import type { Action } from "./decisions.ts";

/** The `owner` of the maintenance that a turn begins. */
export function outageOwnerOf(action: Action): string {
  return action === "install" ? installationOwner : "rollout";
}

export function isTurnOwner(owner: string | undefined): owner is string {
  return owner === outageOwnerOf("install") || owner === outageOwnerOf("reboot");
}
