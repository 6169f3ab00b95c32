import { expect, it } from "vitest";
import { runStartupSteps } from "#node/startup/startup-steps.ts";

async function stepsOf(isFresh: boolean): Promise<string[]> {
  const taken: string[] = [];
  const step = (name: string) => async (): Promise<void> => void taken.push(name);
  await runStartupSteps({
    isFresh: () => isFresh,
    openApi: step("API"),
    startDiscovery: async () => {
      taken.push("others");
      process.nextTick(step("probe leaves"));
    },
    readProgramVersions: step("programs"),
    scanDisks: step("disks"),
    warmUp: { ceph: step("ceph"), document: () => undefined },
  });
  return taken;
}

it("lets a fresh node's first probe leave before anything else takes the thread", async () => {
  expect(await stepsOf(true)).toEqual(["others", "probe leaves", "programs", "API", "disks", "ceph"]);
});

it("opens a member's API before others can hand it requests", async () => {
  expect((await stepsOf(false)).slice(0, 4)).toEqual(["programs", "API", "others", "disks"]);
});
