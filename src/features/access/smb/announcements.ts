import {
  type Announcement,
  type AnnouncementContext,
  heldVirtualIp,
} from "#control/services/announcement.ts";
import { desiredOf } from "./served.ts";
import { type SmbConfig, smbSpec } from "./spec.ts";

/** The text record that lists the backup targets must stay below 1300 bytes. */
const maxTargetBytes = 1_200;

/** The gateway, for Finder, Explorer and Linux file managers, and its backup targets for Time Machine. */
export function smbAnnouncements({ port }: SmbConfig, context: AnnouncementContext): Announcement[] {
  const { shares } = desiredOf(context.services);
  if (shares.length === 0) return [];
  const address = addressOf(context);
  const server = { type: "_smb._tcp", port, address, windows: true };
  const targets = backupTargets(shares.filter(({ timeMachine }) => timeMachine).map(({ name }) => name));
  if (targets.length === 0) return [server];
  return [server, { type: "_adisk._tcp", port, address, txt: ["sys=waMa=0,adVF=0x100", ...targets] }];
}

/** A gateway that is pinned to a member is announced at that member's address, because the virtual IP may leave it. */
function addressOf(context: AnnouncementContext): string | null {
  const isPinned = (smbSpec.safeParse(context.services.smb).data?.targets.length ?? 0) > 0;
  return isPinned ? null : heldVirtualIp(context);
}

function backupTargets(names: readonly string[]): string[] {
  const targets: string[] = [];
  let bytes = 0;
  for (const name of names) {
    const target = `dk${targets.length}=adVN=${name},adVF=0x82`;
    const size = Buffer.byteLength(target);
    if (size > 255 || bytes + size + 1 > maxTargetBytes) continue;
    targets.push(target);
    bytes += size + 1;
  }
  return targets;
}
