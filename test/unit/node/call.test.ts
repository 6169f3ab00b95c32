import { expect, it, vi } from "vitest";
import { z } from "zod";
import { Call } from "#node/call.ts";
import { defineJob } from "#node/define-job.ts";
import type { NodeContext } from "#node/node-context.ts";

it.each(["start", "join"] as const)("%s begins no job for a request whose deadline has passed", (way) => {
  const start = vi.fn(() => ({ id: "one" }));
  const job = defineJob({
    kind: "test",
    request: z.null(),
    result: z.null(),
    needs: "node",
    run: async () => null,
  });
  const deadline = new AbortController();
  const call = new Call({ jobs: { [way]: start } } as unknown as NodeContext, {
    deadlineMs: 1,
    signal: deadline.signal,
  });
  expect(call[way](job, null).id).toBe("one");
  deadline.abort(new Error("too late"));
  expect(() => call[way](job, null)).toThrow("too late");
  expect(start).toHaveBeenCalledOnce();
});
