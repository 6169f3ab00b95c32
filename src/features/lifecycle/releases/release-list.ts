// The format of `releases.json`, which `npm run release` writes into a repository and members read.
import { z } from "zod";
import { buildPattern } from "#version/build-order.ts";

export const build = z.string().regex(buildPattern, "must be a Debian version");
export const sha256 = z.string().regex(/^[0-9a-f]{64}$/, "must be a SHA-256 hash in hexadecimal");
export const architecture = z
  .string()
  .regex(/^[a-z0-9]{1,16}$/, "must be a Debian architecture, such as amd64");

/** CVE IDs by source package. */
export const securityFixes = z.record(z.string(), z.array(z.string()).readonly());
export type SecurityFixes = Readonly<z.infer<typeof securityFixes>>;

const releasedPackage = z.object({
  architecture,
  /** The path in the repository. */
  file: z.string().regex(/^pool\/\w[\w.-]*$/),
  size: z.int().min(0),
  sha256,
  control: z.string(),
  /** The bundled source packages, as `NAME=VERSION`. */
  sources: z.array(z.string()),
  knownFixes: securityFixes,
  /** The fixes that the channel's previous package of this architecture lacked; null if there was no such package. */
  newFixes: securityFixes.nullable(),
});

const release = z.object({
  version: build,
  ceph: z.string().max(32),
  etcd: z.string().max(32),
  packages: z.array(releasedPackage),
});
export type Release = z.infer<typeof release>;

/** A channel's releases, newest first. Unknown fields are ignored, so a later release can add some. */
export const releaseList = z.array(release);
