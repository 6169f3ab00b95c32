import { z } from "zod";
import type { CallOptions, CephCommands, NewPool } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { allowsOptimizations, type ErasureProfile } from "#ceph/plan/erasure.ts";

const osdMapSchema = z.object({ require_osd_release: z.string().default("unknown") });
/** `osd metadata` also lists OSDs that are down, which `versions` does not. An OSD that never started has no version. */
const metadataSchema = z.array(z.object({ ceph_version_short: z.string().optional() }));

/**
 * Creates an erasure-coded pool with the settings that Ceph 20 recommends, as far as all OSDs support them. Call it only
 * for a pool that has no application yet: enabling the optimizations on a pool in use has crashed OSDs.
 */
export async function createErasurePool(
  ceph: Pick<CephCommands, "run" | "createPool" | "setPool">,
  name: string,
  { k, m }: ErasureProfile,
  options: CallOptions & NewPool,
): Promise<void> {
  const osdMap = await query(ceph, ["osd", "dump"], osdMapSchema, options);
  const osds = await query(ceph, ["osd", "metadata"], metadataSchema, options);
  const versions = osds.flatMap(({ ceph_version_short: version }) => version ?? []);
  const isOptimized = allowsOptimizations(osdMap.require_osd_release, versions);
  // The plugin is named, because an upgraded cluster keeps the default of its first release.
  const [plugin, stripeUnit] = isOptimized ? ["isa", "16K"] : ["jerasure", "4K"];
  const erasureProfile = `microceph_${plugin}_${k}_${m}`;
  const settings = [
    `plugin=${plugin}`,
    "technique=reed_sol_van",
    `k=${k}`,
    `m=${m}`,
    `stripe_unit=${stripeUnit}`,
  ];
  await ceph.run(["osd", "erasure-code-profile", "set", erasureProfile, ...settings], options);
  await ceph.createPool(name, { ...options, erasureProfile });
  await ceph.setPool(name, "allow_ec_overwrites", "true", options);
  if (isOptimized) await ceph.setPool(name, "allow_ec_optimizations", "true", options);
}
