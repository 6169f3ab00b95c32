import { describe, expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import { runConfirmed } from "#ceph/command/confirmed.ts";

const words = ["mds", "fail", "n1"];
const call = { deadlineMs: 1000 };

describe("a command that is decided on", () => {
  const asked: string[][] = [];
  const ceph = (errno: string, message: string) => ({
    run: async (given: readonly string[]) => {
      asked.push([...given]);
      if (given.length === words.length) throw refusedError(given, { errno, message });
      return "failed";
    },
  });

  it("is given the flag that Ceph asks for", async () => {
    const said = "MDS has one of two health warnings … pass --yes-i-really-mean-it if you mean it";
    expect(await runConfirmed(ceph("EPERM", said), words, call)).toBe("failed");
    expect(asked.splice(0)).toEqual([words, [...words, "--yes-i-really-mean-it"]]);
  });

  it.each([
    ["EPERM", "you may not"],
    ["ENOENT", "no such daemon"],
  ])("is not asked again after another refusal: %s", async (errno, message) => {
    await expect(runConfirmed(ceph(errno, message), words, call)).rejects.toThrow(message);
    expect(asked.splice(0)).toEqual([words]);
  });
});
