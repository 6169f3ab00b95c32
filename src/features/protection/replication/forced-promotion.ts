import { adminConnection } from "#ceph/command/rbd.ts";
import { imageWatchers } from "#ceph/command/rbd-watchers.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { CephWork } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { runProgram } from "#process/run-program.ts";
import { callMs, specOf } from "./site-rbd.ts";
import { restartRollback, type SurveyedImage } from "./survey.ts";

/** An image whose last snapshot has arrived only in part is first rolled back, object by object. */
const promotionTimeoutMs = 7 * 86_400_000;
/** A mirror daemon that can reach the other site releases an image within seconds. */
const releaseTimeoutMs = 30_000;

/**
 * Promotes an image without the other site. Ceph waits until this site's mirror daemon has closed the image, which the
 * daemon never does while it waits for data from a lost site. Such a daemon is blocklisted, and then starts again.
 */
export async function forcePromotion(tools: CephWork, image: SurveyedImage): Promise<void> {
  const { cluster, ceph, signal } = tools;
  const spec = specOf(image);
  if (image.mirroring?.type === "snapshot") await restartRollback(tools, image);
  const paths = pathsOf(cluster);
  const evictMirrors = async (): Promise<void> => {
    for (const address of (await imageWatchers(paths, spec, signal)).mirrors)
      await ceph.run(["osd", "blocklist", "add", address], { deadlineMs: callMs, signal });
  };
  const eviction = new PeriodicTask(evictMirrors, (error) =>
    cluster.deps.log.warn(
      { image: spec, error: messageOf(error) },
      "could not evict the mirror daemon from an image that is being promoted",
    ),
  ).start(releaseTimeoutMs);
  const promote = ["rbd", ...adminConnection(paths), "mirror", "image", "promote", spec, "--force"];
  try {
    await runProgram("setpriv", ["--pdeathsig", "KILL", ...promote], {
      deadlineMs: promotionTimeoutMs,
      signal,
    });
  } finally {
    await eviction.stop();
  }
}
