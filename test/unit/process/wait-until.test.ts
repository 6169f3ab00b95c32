import { describe, expect, it } from "vitest";
import { pollUntil, retryWhile, waitUntil } from "#process/wait-until.ts";

const patient = { deadlineMs: 60_000, intervalMs: 1 };
const never = async (): Promise<undefined> => undefined;

describe("a poll", () => {
  it("returns the first result, even if that is false", async () => {
    const results = [undefined, undefined, false, true];
    expect(await pollUntil(async () => results.shift(), patient)).toBe(false);
  });

  it("checks once even if the deadline has passed", async () => {
    expect(await pollUntil(async () => 1, { deadlineMs: -1 })).toBe(1);
    expect(await pollUntil(never, { deadlineMs: 0 })).toBeUndefined();
    await expect(waitUntil("x", never, { deadlineMs: 0 })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
    });
  });

  it("ends when its signal aborts", async () => {
    const options = { ...patient, signal: AbortSignal.abort() };
    await expect(pollUntil(never, options)).rejects.toMatchObject({ name: "AbortError" });
    await expect(waitUntil("x", never, options)).rejects.toMatchObject({ code: "CANCELLED" });
  });
});

describe("a retry", () => {
  function retry(errors: string[], deadlineMs = 60_000): Promise<string> {
    const act = (): Promise<string> =>
      errors.length > 0 ? Promise.reject(errors.shift()) : Promise.resolve("done");
    return retryWhile(async (error) => error === "busy", act, { deadlineMs, intervalMs: 1 });
  }

  it("continues only after the errors that it accepts, and only until the deadline", async () => {
    expect(await retry(["busy", "busy"])).toBe("done");
    await expect(retry(["busy", "broken"])).rejects.toBe("broken");
    await expect(retry(["busy"], 0)).rejects.toBe("busy");
  });
});
