import { expect, it, vi } from "vitest";
import { Call } from "../../../src/node/call.ts";
import type { JobKind } from "../../../src/node/define-job.ts";
import type { NodeContext } from "../../../src/node/node-context.ts";

it("begins no job for a request whose deadline has passed", () => {
  const start = vi.fn(() => ({ id: "one" }));
  const job = { start } as unknown as JobKind<null>;
  const deadline = new AbortController();
  const call = new Call({} as NodeContext, { deadlineMs: 1, signal: deadline.signal });
  expect(call.start(job, null).id).toBe("one");
  deadline.abort(new Error("too late"));
  expect(() => call.start(job, null)).toThrow("too late");
  expect(start).toHaveBeenCalledOnce();
});
