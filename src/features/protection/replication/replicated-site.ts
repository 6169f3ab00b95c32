import { setTimeout as delay } from "node:timers/promises";
import type { Draft, Shape } from "../../../api/contract/shape.ts";
import { MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import type { Call } from "../../../node/call.ts";
import { type CephWork, defineJob, type JobKind } from "../../../node/define-job.ts";
import type { Handler } from "../../../node/feature.ts";
import { type ReplicatedPool, type SiteReply, siteRequest } from "./contract.ts";
import { listFileReplication } from "./file-replication.ts";
import { forgetRemote, listRemotes } from "./remotes.ts";
import { type Asker, callMs, handOverMs, here, listReplication, lookMs, specOf } from "./replication.ts";

/** Throws NOT_FOUND where nothing is mirrored with that site. */
export async function startTurn(job: typeof promoteSiteJob, asked: Shape<typeof siteRequest>, call: Call) {
  const { remote } = asked;
  if ((await mirroredWith(call, remote)).length > 0) return call.start(job, asked);
  throw new MicrocephError("NOT_FOUND", `no images are mirrored with a site named ${remote}`, {
    data: { remote },
  });
}

async function mirroredWith(asker: Asker, remote: string): Promise<ReplicatedPool[]> {
  return (await listReplication(asker)).filter(({ remotes }) => remotes.includes(remote));
}

/**
 * The jobs of `replication promote` and `demote`: every image that is mirrored with that site is, or is not, written
 * here from now on. Run again it does what is left. Fails with REPLICATION_INCOMPLETE when one is left as it was.
 */
const siteJob = (to: "promote" | "demote"): JobKind<Draft<typeof siteRequest>> =>
  defineJob({
    kind: `replication.${to}`,
    request: siteRequest,
    needs: "ceph",
    run: (asked, tools) => turnSite(to, asked, tools),
  });
export const promoteSiteJob = siteJob("promote");
export const demoteSiteJob = siteJob("demote");

async function turnSite(
  to: "promote" | "demote",
  { remote, force }: Shape<typeof siteRequest>,
  tools: CephWork,
): Promise<SiteReply> {
  const rbd = here(tools);
  const flags = force && to === "promote" ? ["--force"] : [];
  const end = performance.now() + handOverMs;
  const changed = new Set<string>();
  let refused: string[] = [];
  for (;;) {
    const images = (await mirroredWith(tools, remote)).flatMap((pool) => pool.images);
    const left = images.filter(({ is_primary }) => is_primary !== (to === "promote")).map(specOf);
    if (left.length === 0) {
      return { remote, changed: [...changed].sort() };
    }
    if (performance.now() > end) {
      const why = (refused.length > 0 ? refused : left).join("; ");
      throw new MicrocephError("REPLICATION_INCOMPLETE", `could not ${to} some images: ${why}`, {
        data: { remote, left: left.length },
      });
    }
    refused = [];
    for (const spec of left) {
      tools.report(Math.round((100 * (images.length - left.length)) / images.length), `${to} ${spec}`);
      await rbd.run("mirror", "image", to, spec, ...flags).then(
        () => changed.add(spec),
        (error: unknown) => refused.push(`${spec}: ${messageOf(error)}`),
      );
    }
    // Another site's demotion takes its time to arrive here.
    if (refused.length > 0) await delay(lookMs, undefined, { signal: tools.signal });
  }
}

/** Throws NOT_FOUND, REMOTE_IN_USE. */
export const removeRemote: Handler<"removeRemote"> = async ({ name }, { cluster, signal }) => {
  const row = (await listRemotes(cluster, signal)).find((one) => one.name === name);
  if (row === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no site ${name}`, {
      hint: "Run `microceph remote list` to see the sites.",
    });
  const pools = (await mirroredWith({ cluster, signal }, name)).map(({ pool }) => pool);
  const files = await listFileReplication(cluster, signal);
  const volumes = files.filter(({ remotes }) => remotes.includes(name)).map(({ volume }) => volume);
  if (pools.length + volumes.length > 0) {
    throw new MicrocephError(
      "REMOTE_IN_USE",
      `the site ${name} is still used to mirror ${[...pools, ...volumes].join(", ")}`,
      {
        data: { pools, volumes },
      },
    );
  }
  await forgetRemote(cluster, name, { deadlineMs: callMs, signal });
  return { ...row, imported: false, exported: false };
};
