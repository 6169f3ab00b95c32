import { join } from "node:path";
import { writeFileAtomic } from "#files/atomic-file.ts";
import type { OsdId } from "#ids/ids.ts";
import { type LuksRole, mappedHeader, mappingName } from "../../disks/luks.ts";
import { identifyStore } from "../../disks/store-identity.ts";
import type { DaemonDeps } from "../deps.ts";
import { encryptedDevices, osdParts, partsFile } from "./osd-parts.ts";

const links: Readonly<Record<LuksRole, string>> = {
  osd: "block",
  "osd.wal": "block.wal",
  "osd.db": "block.db",
};

/**
 * Records the UUIDs of an OSD's LUKS headers. Current versions derive a header's UUID from the OSD's UUID. Earlier
 * versions chose a random UUID, which therefore has to be recorded. The kernel reports which header an open dm-crypt
 * mapping was opened from. That header's UUID is recorded only if the mapping contains this OSD's store, which proves
 * that the header belongs to this OSD. Idempotent.
 */
export async function learnHeaders(
  deps: Pick<DaemonDeps, "paths" | "run">,
  osd: OsdId,
  uuid: string,
): Promise<void> {
  const parts = await osdParts(deps, osd);
  const home = deps.paths.dataDir("osd", osd);
  const learned: Partial<Record<LuksRole, string>> = {};
  for (const { role, header } of encryptedDevices(uuid, parts)) {
    // If the header cannot be determined, the device is skipped.
    const open = await mappedHeader(deps, mappingName(role, osd)).catch(() => null);
    if (open === null || open === header) continue;
    const { label, isCopy } = await identifyStore(join(home, links[role]));
    if (label?.osdUuid === uuid && !isCopy) learned[role] = open;
  }
  if (Object.keys(learned).length === 0) return;
  const luks = { ...parts.luks, ...learned };
  await writeFileAtomic(join(home, partsFile), `${JSON.stringify({ ...parts, luks })}\n`);
}
