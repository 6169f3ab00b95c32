import { z } from "zod";

const entry = z.object({
  start_epoch: z.int().default(0),
  metadata: z.object({ id: z.string(), ceph_version: z.string().default("") }),
});

const serviceMap = z.object({ services: z.record(z.string(), z.unknown()).default({}) });
const service = z
  .object({ daemons: z.record(z.string(), z.union([z.string(), entry])).default({}) })
  .prefault({});

/**
 * The version of each daemon of one type, from the answer of `ceph service dump`. Only a daemon's latest run counts,
 * because a run that was killed stays in the map for minutes.
 */
export function serviceVersions(dump: unknown, type: string): { name: string; ceph_version: string }[] {
  const runs = Object.values(service.parse(serviceMap.parse(dump).services[type]).daemons)
    .filter((one) => typeof one !== "string")
    .sort((a, b) => a.start_epoch - b.start_epoch);
  const nameOf = (id: string): string => (id.startsWith(`${type}.`) ? id.slice(type.length + 1) : id);
  const versions = new Map(runs.map(({ metadata }) => [nameOf(metadata.id), metadata.ceph_version]));
  return [...versions].map(([name, ceph_version]) => ({ name, ceph_version }));
}
