import { z } from "zod";
import { type Shape, text } from "#api/contract/shape.ts";

const ownProgram = z
  .object({
    installed: text,
    replaced: z
      .boolean()
      .describe(
        "true if the gateway was started before its package was upgraded, and so still runs the previous version",
      ),
  })
  .nullable()
  .default(null);
/** The programs of the services that Ceph's maps do not list, by type; null if the service does not run on the node. */
export const ownPrograms = z.object({ nfs: ownProgram, smb: ownProgram });

/** The versions that are installed on a node. Its running daemons may be older. */
export const installedPrograms = z.object({
  /** The first line of `ceph-mon --version`; empty if Ceph is not installed. */
  ceph: text,
  pending_ceph: text
    .default("")
    .describe(
      "the Ceph version of an installed runtime that has a new series of Ceph or etcd, and is not used until `cluster upgrade run`; empty if there is none",
    ),
  pending_etcd: text.optional().describe("the etcd version of that runtime"),
  refused_runtime: text
    .optional()
    .describe(
      "why the installed Ceph or etcd cannot take over this node's data, and what to install first; absent or empty if nothing prevents an upgrade",
    ),
  candidate_ceph: text
    .optional()
    .describe(
      "the Ceph version of a runtime that an update has installed, and that is not active until all daemons have worked with it",
    ),
  previous_build: text
    .optional()
    .describe("the build to which this node can return; absent unless an update is unfinished"),
  kept_units: z
    .array(z.string())
    .default([])
    .describe(
      "daemons that keep a newer version than the active one, because that version has opened their data",
    ),
  outdated_units: z
    .array(z.string())
    .default([])
    .describe("running daemons, such as `osd.3`, whose binaries are from an earlier package"),
  crashed_units: z
    .array(z.string())
    .optional()
    .describe("daemons that keep exiting, or have crashed since microcephd last started them"),
  running_units: z
    .array(z.string())
    .optional()
    .describe(
      "daemons, such as `osd.3`, that are running or starting; absent if the node does not report them",
    ),
  etcd: z.string(),
  running_etcd: text.optional().describe("the version of this node's running etcd; absent if it runs none"),
  product: z.string(),
  ...ownPrograms.shape,
  missing_packages: z
    .array(z.string())
    .default([])
    .describe("Debian packages that optional services need and that are not installed"),
});
export type InstalledPrograms = Shape<typeof installedPrograms>;
