// Ceph copies existing data to every new disk, so one unencrypted disk would expose the data of an encrypted cluster.
import { z } from "zod";
import type { CallOptions, OsdDumpEntry } from "#ceph/command/commands.ts";
import { osdsWithKeys } from "#ceph/daemons/osd/osd-encryption.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";

export interface EncryptionFacts {
  readonly osds: readonly Pick<OsdDumpEntry, "uuid" | "up" | "destroyed">[];
  /** The UUIDs of the OSDs whose keys the monitors store. */
  readonly keyed: readonly string[];
  /** The OSDs that members report. An OSD whose key was lost is still reported as encrypted. */
  readonly published: readonly { readonly uuid: string; readonly encrypted?: boolean | undefined }[];
}

/**
 * True if some OSD is encrypted, and none is known to be unencrypted. An OSD gets its number before its key, so a
 * missing key counts only once the OSD runs or a member reports it.
 */
export function areAllEncrypted({ osds, keyed, published }: EncryptionFacts): boolean {
  const reported = new Set(published.map(({ uuid }) => uuid));
  const encrypted = new Set([...keyed, ...published.flatMap((one) => (one.encrypted ? one.uuid : []))]);
  const known = osds.filter(
    ({ uuid, up, destroyed }) => !destroyed && (up || reported.has(uuid) || encrypted.has(uuid)),
  );
  return known.length > 0 && known.every(({ uuid }) => encrypted.has(uuid));
}

/** Asks the monitors, because a new member may not have the other members' reports yet. Throws if they do not answer. */
export async function isClusterEncrypted(
  cluster: KnowsMembers & RunsCephCommands,
  call: CallOptions,
): Promise<boolean> {
  const ceph = commandsOf(cluster);
  // The keys are read last, so they include the key of every encrypted OSD that the map shows as running.
  const { osds } = await ceph.osdDump(call);
  const keyed = osdsWithKeys(z.array(z.string()).parse(await ceph.run(["config-key", "ls"], call)));
  const published = Object.values(cluster.document.view().nodes).flatMap((facts) => facts.osds);
  return areAllEncrypted({ osds, keyed, published });
}

export function encryptionNeeded(obstacle: string): MicrocephError {
  return new MicrocephError(
    "ENCRYPTION_NEEDED",
    `all disks of this cluster are encrypted, but the new disk cannot be encrypted: ${obstacle}`,
  );
}
