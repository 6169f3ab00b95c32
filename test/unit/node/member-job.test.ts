// The member has real handlers and jobs. Only the connection to that member is simulated.
import { pino } from "pino";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import { asyncReply, errorReply, syncReply } from "#api/envelopes.ts";
import type { ForwardRequest } from "#api/handlers.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type Call, publicJob } from "#node/call.ts";
import { defineJob } from "#node/define-job.ts";
import { Jobs } from "#node/jobs.ts";
import { forwardBody } from "#node/member/network/member-rpc.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { served } from "#node/served.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

const other = peerId(`12D3KooW${"b".repeat(44)}`);
const context = { deadlineMs: 5_000, signal: new AbortController().signal };
const restart = requestFor("restartService", { service: "mgr" });
const job = defineJob({
  kind: "test",
  request: z.null(),
  result: z.null(),
  needs: "node",
  run: async () => null,
});

interface Scenario {
  /** What becomes of the first request. */
  readonly loses?: "request" | "reply";
  readonly way?: "start" | "join";
  readonly presence?: "alive" | "failed";
}

function member({ loses, way = "start", presence = "alive" }: Scenario) {
  const values = new Map<string, Json>();
  const store = {
    get: (key: string) => values.get(key),
    put: (key: string, value: Json) => void values.set(key, value),
    delete: (key: string) => void values.delete(key),
    list: (prefix: string) => [...values].filter(([key]) => key.startsWith(prefix)),
  };
  const work = vi.fn(async () => "restarted");
  const jobs = new Jobs({
    store,
    runners: { test: work },
    now: Date.now,
    log: pino({ level: "silent" }),
    onChange() {},
  });
  const restartService = (_: unknown, call: Call) => {
    if (work.mock.calls.length > 0 && loses) throw new MicrocephError("STOP_REFUSED", "a restart has begun");
    return call[way](job, null);
  };
  const feature = { endpoints: {}, handlers: { restartService } };
  const { handlers } = served(partial<NodeContext>({ jobs }), [feature], () => "");
  const answer = async ({ method, path, jobKey }: ForwardRequest): Promise<object> => {
    if (method !== "GET")
      return asyncReply(await handlers.restartService({ service: "mgr" } as never, { ...context, jobKey }));
    return syncReply(publicJob((await jobs.wait(path.split("/")[3] ?? "", 1_000)) ?? expect.unreachable()));
  };
  let requests = 0;
  const cluster = partialMember({
    self: "n1",
    presence: { stateOf: () => presence },
    forward: async (_, request) => {
      const fate = ++requests === 1 ? loses : undefined;
      const lost = new MicrocephError("PEER_UNREACHABLE", "the connection was closed");
      if (fate === "request") throw lost;
      const body = await answer(forwardBody.parse(request)).catch((error: unknown) =>
        isMicrocephError(error) ? errorReply(error) : Promise.reject(error),
      );
      if (fate === "reply") throw lost;
      return { status: 200, body };
    },
  });
  return { cluster, work, jobs, values };
}

it.each<Scenario>([{ loses: "request" }, { loses: "reply" }, { loses: "reply", way: "join" }])(
  "runs a member's job once: %j",
  async (scenario) => {
    const { cluster, work } = member(scenario);
    expect(await runJobOn(cluster, other, restart, context)).toBe("restarted");
    expect(work).toHaveBeenCalledOnce();
  },
);

it("does not repeat the request for a member that is offline", async () => {
  const { cluster, work } = member({ loses: "request", presence: "failed" });
  await expect(runJobOn(cluster, other, restart, context)).rejects.toMatchObject({
    code: "PEER_UNREACHABLE",
  });
  expect(work).not.toHaveBeenCalled();
});

it("gives a resumed caller the finished job of its key, and starts a new job for any other request", async () => {
  const { cluster, work } = member({});
  for (const _ of ["first", "resumed"])
    await runJobOn(cluster, other, { ...restart, jobKey: "a/mgr.n2" }, context);
  expect(work).toHaveBeenCalledOnce();
  await runJobOn(cluster, other, restart, context);
  expect(work).toHaveBeenCalledTimes(2);
});

it("forgets a key with its job", async () => {
  const { cluster, jobs, values } = member({});
  for (let count = 0; count < 120; count += 1) await runJobOn(cluster, other, restart, context);
  expect(jobs.list().length).toBeLessThan(120);
  expect(values.size).toBe(2 * jobs.list().length);
});
