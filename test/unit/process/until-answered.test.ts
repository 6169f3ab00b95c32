import { expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { untilAnswered } from "#process/until-answered.ts";

const lost = new MicrocephError("PEER_UNREACHABLE", "the connection was closed");

it("repeats a request only when its outcome is known to be absent", async () => {
  const request = vi.fn<() => Promise<string>>().mockRejectedValueOnce(lost).mockResolvedValue("second");
  const readOutcome = vi
    .fn<() => Promise<undefined>>()
    .mockRejectedValueOnce(lost)
    .mockResolvedValue(undefined);
  expect(await untilAnswered(request, { readOutcome })).toBe("second");
  expect([request.mock.calls.length, readOutcome.mock.calls.length]).toEqual([2, 2]);
});

it("returns the outcome of a request whose reply was lost", async () => {
  const request = vi.fn<() => Promise<null>>().mockRejectedValue(lost);
  expect(await untilAnswered(request, { readOutcome: async () => null })).toBeNull();
  expect(request).toHaveBeenCalledOnce();
});

it("does not repeat a refused request", async () => {
  const request = vi.fn<() => Promise<null>>().mockRejectedValue(new MicrocephError("NOT_READY", "refused"));
  await expect(untilAnswered(request, {})).rejects.toThrow("refused");
  expect(request).toHaveBeenCalledOnce();
});
