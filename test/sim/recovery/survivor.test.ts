import { expect, it } from "vitest";
import { furtherSeeds } from "../further-seeds.ts";
import { allSurvivorGuards, survivorStory } from "./survivor-story.ts";

const replay = process.env.SIM_SEED;
const seeds =
  replay === undefined
    ? [...Array.from({ length: 2_000 }, (_, index) => index + 1), ...furtherSeeds(200)]
    : [Number(replay)];

it("of two voters one at most goes on alone, and knows every decision, whatever is cut and dies", () => {
  for (const seed of seeds) expect(survivorStory(seed, allSurvivorGuards), `SIM_SEED=${seed}`).toEqual([]);
});
