import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { coalesceCalls } from "#process/coalesce-calls.ts";

/** Looks that end when the test says so. */
function slow() {
  const begun: PromiseWithResolvers<string>[] = [];
  const look = coalesceCalls(() => {
    const one = Promise.withResolvers<string>();
    begun.push(one);
    return one.promise;
  });
  return { begun, look };
}

describe("a shared look", () => {
  it("gives those who come while it runs the next one, together", async () => {
    const { begun, look } = slow();
    const early = [look(), look()];
    await turn();
    const late = [look(), look(), look()];
    await turn();
    expect(begun).toHaveLength(1);
    begun[0]?.resolve("before");
    await turn();
    begun[1]?.resolve("after");
    expect(await Promise.all([...early, ...late])).toEqual(["before", "before", "after", "after", "after"]);
    expect(begun).toHaveLength(2);
  });

  it("fails for those alone who waited for it", async () => {
    const { begun, look } = slow();
    const early = look();
    await turn();
    const late = look();
    begun[0]?.reject(new Error("no answer"));
    await expect(early).rejects.toThrow("no answer");
    await turn();
    begun[1]?.resolve("there");
    expect(await late).toBe("there");
  });
});
