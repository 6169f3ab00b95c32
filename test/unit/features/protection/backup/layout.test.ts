import { expect, it } from "vitest";
import { initialLayout } from "#features/protection/backup/sources/layout.ts";

const catalog = (time: number, ...tags: string[]) => ({ id: "", time, host: "", tags: ["catalog", ...tags] });

it("uses parts in a new repository", () => {
  expect(initialLayout([])).toEqual({ layout: "parts" });
});

it("keeps the layout of a repository's newest backup", () => {
  expect(initialLayout([catalog(2), catalog(1, "layout:parts")])).toEqual({});
  expect(initialLayout([catalog(1), catalog(2, "layout:parts")])).toEqual({ layout: "parts" });
});
