import { z } from "zod";
import { MicrocephError, reportedError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { defineJob } from "#node/define-job.ts";
import { askAboutJob, requestFor, startJobOn } from "#node/member-job.ts";
import { isAnswerLost } from "#process/until-answered.ts";
import { memberName } from "./targets/targets.ts";

/** The other member's daemon may restart for this long. */
const patienceMs = 30_000;

/** Starts a job on a target's runner, and mirrors its progress, result and error. A cancellation is passed on. */
export const relayJob = defineJob({
  kind: "backup.relay",
  topic: null,
  request: z.object({
    peer: z.custom<PeerId>(isPeerId),
    path: z.string(),
    body: z.custom<Json>(),
    /** The ID of the runner's job, if the caller has started it because its request contains a secret. */
    started: z.string().optional(),
  }),
  result: z.unknown(),
  memory: z.string(),
  needs: "member",
  cancellable: true,
  run: async (
    { peer, path, body, started },
    { cluster, id: jobKey, memory, remember, report, isCancelled, signal },
  ) => {
    const node = memberName(cluster, peer);
    const patience = { signal, patienceMs };
    const start = { method: "POST", path, body: body as Json, jobKey } as const;
    const id = started ?? memory ?? (await startJobOn(cluster, peer, start, patience));
    remember(id);
    const rethrowSilence = (error: unknown): never => {
      if (!isAnswerLost(error)) throw error;
      throw new MicrocephError(
        "PEER_UNREACHABLE",
        `${node} no longer answers. The operation continues when ${node} returns, or when another member takes over the backup target`,
        { hint: toSee("the operation's state", "open", { words: ["backup", "target", "list"] }) },
      );
    };
    for (;;) {
      if (isCancelled?.())
        await askAboutJob(cluster, peer, requestFor("cancelJob", { id }), patience).catch(rethrowSilence);
      const poll = requestFor("waitForJob", { id, timeout: 1 });
      const job = await askAboutJob(cluster, peer, poll, patience).catch(rethrowSilence);
      if (job.state === "success") return job.result;
      if (job.error !== null) throw reportedError(job.error);
      report(job.progress, `${node}: ${job.step}`);
    }
  },
});
