import { z } from "zod";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { haltFile } from "#ceph/daemons/mon/mon-halt.ts";
import { cephRecords } from "#features/protection/state-backup/contents.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { jsonIn } from "#ids/json.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";

/** The members whose OSDs are ahead of the monitor, each with the newest epoch of its OSDs. */
const witnessesSchema = z.record(z.string(), z.int().min(0));
export type Witnesses = Readonly<z.infer<typeof witnessesSchema>>;

const haltSchema = z.object({
  monitorEpoch: z.int().min(0),
  witnesses: witnessesSchema,
  /** The monitor's users, settings and keys, so that the recovery never has to start it again. */
  records: cephRecords,
});
export type Halt = z.infer<typeof haltSchema>;

/** This setting publishes the witnesses. The other members cannot compare their OSDs with a monitor that is stopped. */
export const haltSetting = "rollback.halted-monitor";

/** Null unless this node's monitor is halted. */
export async function readHalt(paths: CephPaths, handle: Handle): Promise<Halt | null> {
  const text = await readFileIfPresent(haltFile(paths, handle));
  return text === undefined ? null : haltSchema.parse(jsonIn(text));
}

/** Null unless the cluster's only monitor is halted. */
export function publishedWitnesses({ document }: ReadsDocument): Witnesses | null {
  const text = document.view().settings[haltSetting];
  return text === undefined ? null : (witnessesSchema.safeParse(jsonIn(text)).data ?? null);
}

/** The newest epoch of a member's OSDs if they are ahead of the monitors; otherwise undefined. */
export function epochAheadOfMonitors(cluster: ReadsDocument, peer: PeerId): number | undefined {
  return (
    cluster.document.view().nodes[peer]?.rollback?.osdMaps?.osdEpoch ?? publishedWitnesses(cluster)?.[peer]
  );
}
