import { z } from "zod";
import type { AdminPaths } from "../../../ceph/command/admin-mount.ts";
import { pythonModuleCommand } from "../../../ceph/command/python-module.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { runProgram } from "../../../process/run-program.ts";

const timeoutMs = 120_000;
/** After this time, the scan reports what it has found so far. */
const scanSeconds = 100;

const imageLinks = z.object({
  images: z.array(
    z.object({
      /** `POOL/IMAGE` or `POOL/NAMESPACE/IMAGE`. */
      name: z.string(),
      inTrash: z.boolean(),
      dataPoolId: z.number(),
      /** The pools of the parents of the image and of its snapshots, and the source pool of an unfinished migration. */
      parentPools: z.array(z.string()),
    }),
  ),
  mirrored: z.array(z.object({ name: z.string(), isPrimary: z.boolean() })),
  /** The images that a client or a mirror daemon has mapped or open, with the addresses of their hosts. */
  open: z.array(z.object({ name: z.string(), hosts: z.array(z.string()) })),
  /** The pools in which some images could not be read. `images` still lists their other images. */
  unreadable: z.array(z.object({ pool: z.string(), reason: z.string() })),
});
export type ImageLinks = z.output<typeof imageLinks>;

/**
 * Reads which pools the images of the pools `linksIn` need, and which images of the pools `doomed` are mirrored or open.
 * It writes nothing, so it also works in a full cluster. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function readImageLinks(
  { cephConf: conf, adminKeyring: keyring }: AdminPaths,
  pools: { readonly linksIn: readonly string[]; readonly doomed: readonly string[] },
  signal: AbortSignal,
): Promise<ImageLinks> {
  const python = pythonModuleCommand(import.meta.dirname, "image_links");
  const { stdout, stderr } = await runProgram("setpriv", ["--pdeathsig", "KILL", ...python.argv], {
    deadlineMs: timeoutMs,
    env: {
      ...python.env,
      MICROCEPH_IMAGE_LINKS: JSON.stringify({ ...pools, conf, keyring, seconds: scanSeconds }),
    },
    signal,
  });
  // If Python cannot import the module, it reports the error and runs `ceph --version`, which succeeds.
  const result = /^result: (.*)$/m.exec(stdout)?.[1];
  if (result === undefined)
    throw new MicrocephError("PROGRAM_FAILED", `could not list the images: ${stderr.trim()}`);
  return imageLinks.parse(JSON.parse(result));
}
