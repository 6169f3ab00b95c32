import { expect, it } from "vitest";
import { refuseDemotion } from "#features/protection/replication/replicated-site.ts";
import type { SurveyedImage } from "#features/protection/replication/survey.ts";
import { image, mirrored, pool } from "./samples.ts";

const laptop = { name: "laptop", kind: "linux", pool: "vms", image: "a" } as const;
const demote = (changes: Partial<SurveyedImage>) => () => {
  const images = [image("a", changes)];
  refuseDemotion(images, [pool(images)], "west", [laptop]);
};

it("refuses to demote a Linux client's image in journal mode, unless the other site is primary already", () => {
  const primary = { isUp: true, state: "stopped", description: "local image is primary", at: 0 };
  expect(demote(mirrored("journal"))).toThrow("may lack the writes");
  expect(demote(mirrored("journal", primary))).not.toThrow();
  expect(demote(mirrored("snapshot"))).not.toThrow();
});

it("demotes an incomplete copy that was promoted by force", () => {
  expect(demote({ ...mirrored("journal"), notes: { bypassed: "global west" } })).not.toThrow();
});
