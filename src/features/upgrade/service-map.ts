import { z } from "zod";

const entry = z.object({
  start_epoch: z.int().default(0),
  metadata: z.object({ id: z.string(), ceph_version: z.string().default("") }),
});

/** The latest run of each daemon: one that was killed stays in the map for minutes beside the next. */
const latestRuns = z
  .object({ daemons: z.record(z.string(), z.union([z.string(), entry])).default({}) })
  .prefault({})
  .transform(({ daemons }) => {
    const runs = Object.values(daemons)
      .filter((one) => typeof one !== "string")
      .sort((a, b) => a.start_epoch - b.start_epoch);
    const versions = new Map(
      runs.map(({ metadata }) => [metadata.id.replace(/^rgw\./, ""), metadata.ceph_version]),
    );
    return [...versions].map(([name, ceph_version]) => ({ name, ceph_version }));
  });

/** What `ceph service dump` says of the versions of gateways and mirrors. */
export const serviceMap = z
  .object({
    services: z
      .object({ rgw: latestRuns, "rbd-mirror": latestRuns, "cephfs-mirror": latestRuns })
      .prefault({}),
  })
  .transform(({ services }) => services);
