import { describe, expect, it } from "vitest";
import { reportOf, rolloutsOf } from "#features/lifecycle/rollouts/progress.ts";
import { type Host, minutes, RolloutWorld } from "./rollout-world.ts";

const seeds = process.env.SIM_SEED
  ? [Number(process.env.SIM_SEED)]
  : Array.from({ length: 60 }, (_, index) => index + 1);

function newest(world: RolloutWorld) {
  const rollout = rolloutsOf(world.entries).at(-1);
  if (rollout === undefined) throw new Error("there is no rollout");
  return reportOf(rollout, "");
}

function settle(world: RolloutWorld, forMs = minutes(240)): Promise<void> {
  let checked = 0;
  // The report is derived again only after the journal has changed.
  return world.time.run(world.time.now() + forMs, () => {
    const closed = world.entries.filter(({ state }) => state !== "open").length;
    const hasChanged = closed !== checked;
    checked = closed;
    return hasChanged && newest(world).state !== "running";
  });
}

const tasksOf = ({ hosts }: RolloutWorld) =>
  hosts.map(({ tasks }) => tasks.map(({ action }) => action).join(" "));

/** Power cuts, killed daemons and changes of leader during the first half hour, and sometimes a second request. */
async function story(seed: number, weaken?: RolloutWorld["weaken"]): Promise<RolloutWorld> {
  const world = new RolloutWorld(seed, 3 + (seed % 3));
  const { random, time, hosts } = world;
  if (weaken) world.weaken = weaken;
  const sometime = (act: () => void) => time.after(random.between(0, minutes(30)), null, act);
  for (let count = 0; count < 3; count += 1)
    sometime(() => world.powerOff(random.pick(hosts), "fault", random.between(20_000, minutes(6))));
  for (let count = 0; count < 20; count += 1)
    sometime(() => world.restartDaemon(random.pick(hosts), random.between(1_000, 20_000)));
  for (let count = 0; count < 20; count += 1) sometime(() => world.elect());
  // Two members may pass the check for a running rollout together, and the owner may cancel at any moment.
  if (seed % 4 === 0) sometime(() => world.request("second", null));
  if (seed % 4 === 1) sometime(() => world.cancel("first"));
  world.request("first", "2");
  await time.runUntil(minutes(30));
  await settle(world);
  return world;
}

describe("a rollout with power cuts, killed daemons and deposed leaders", () => {
  it("never takes two hosts down together, repeats no turn, and always ends", async () => {
    for (const seed of seeds) {
      const world = await story(seed);
      expect(world.violations, `seed ${seed}`).toEqual([]);
      const { state, error } = newest(world);
      expect(seed % 4 === 1 ? ["succeeded", "cancelled"] : ["succeeded"], `seed ${seed}: ${error}`).toContain(
        state,
      );
      if (seed % 4 > 1) expect(new Set(tasksOf(world)), `seed ${seed}`).toEqual(new Set(["install reboot"]));
    }
  });

  it.each<[string, RolloutWorld["weaken"], string]>([
    ["does not check the other hosts", () => ({ whyNotWhole: async () => [] }), "rebooted while"],
    [
      "does not wait for the host's outcome",
      (ports) => ({
        hostState: () =>
          ports
            .hostState()
            .then((host) => (host?.task ? { ...host, task: { ...host.task, state: "succeeded" } } : host)),
      }),
      "had a turn together",
    ],
  ])("breaks that rule if the leader %s", async (_, weaken, violation) => {
    for (const seed of seeds) {
      if ((await story(seed, weaken)).violations.some((text) => text.includes(violation))) return;
    }
    expect.unreachable("the simulation did not notice the missing safeguard");
  });
});

describe("a rollout", () => {
  it("installs a bad package on one host only, which is not the leader", async () => {
    const world = new RolloutWorld(1, 3);
    const { leader } = world;
    world.badBuild = "2";
    world.request("update", "2");
    await world.time.runUntil(minutes(60));
    expect(tasksOf(world).join("")).toBe("install");
    expect(leader?.tasks).toEqual([]);
    expect(newest(world)).toMatchObject({
      state: "failed",
      error: expect.stringMatching(/returned to its previous package: $/),
      logLines: ["‹no such table›"],
    });
    expect(world.hosts.map(({ maintainedSince }) => maintainedSince)).toEqual([null, null, null]);
  });

  it("updates no further voter while one does not vote", async () => {
    const world = new RolloutWorld(1, 3);
    world.weaken = () => ({
      requestPermit: async () => (tasksOf(world).join("") ? ["a voter does not vote"] : []),
    });
    world.request("update", "2");
    await settle(world);
    expect(tasksOf(world).join("")).toBe("install");
    expect(newest(world).error).toContain("a voter does not vote");
  });

  it("does not count a slow hand-over as the time of the reboot", async () => {
    const world = new RolloutWorld(1, 3);
    world.weaken = (ports) => ({
      beginOutage: async () => {
        await ports.beginOutage();
        if (world.time.elapsed() < minutes(25)) throw new Error("the gateway does not move");
      },
    });
    world.request("reboot", null);
    await settle(world);
    expect(newest(world)).toMatchObject({ state: "succeeded", error: null });
  });

  async function withLostHost(): Promise<[RolloutWorld, Host]> {
    const world = new RolloutWorld(2, 3);
    for (const host of world.hosts) host.rebootMs = Number.POSITIVE_INFINITY;
    world.request("reboot", null);
    await world.time.runUntil(minutes(180));
    const lost = world.hosts.find(({ isOn }) => !isOn) as Host;
    expect(tasksOf(world).join("")).toBe("reboot");
    expect(newest(world)).toMatchObject({
      state: "running",
      error: `${lost.name} did not return within 20 minutes of its reboot`,
    });
    expect(lost.maintainedSince).toBeNull();
    return [world, lost];
  }

  it("keeps the turn of a host that does not return, and reboots no other host when it returns late", async () => {
    const [world, lost] = await withLostHost();
    world.powerOn(lost);
    await world.time.runUntil(minutes(240));
    expect(newest(world).steps.map(({ state }) => state)).toEqual(["done", "not-run", "not-run"]);
    expect(newest(world).state).toBe("failed");
  });

  it("frees the turn when the lost host is removed", async () => {
    const [world, lost] = await withLostHost();
    lost.isRemoved = true;
    await settle(world);
    expect(newest(world).state).toBe("failed");
    expect(tasksOf(world).join("")).toBe("reboot");
  });

  it("reboots no host by surprise after a long outage of the whole cluster", async () => {
    const world = new RolloutWorld(3, 3);
    world.request("reboot", null);
    for (const host of world.hosts) world.powerOff(host, "fault", minutes(120));
    await settle(world);
    expect(newest(world)).toMatchObject({
      state: "failed",
      error: expect.stringContaining("could not begin"),
    });
    expect(tasksOf(world).join("")).toBe("");
  });
});
