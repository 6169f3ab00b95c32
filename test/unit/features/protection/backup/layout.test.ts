import { expect, it } from "vitest";
import { initialLayout, requirePartsFormat } from "#features/protection/backup/sources/layout.ts";
import { partialMember } from "#test/support/partial-member.ts";

const inFormat = (format: number) =>
  partialMember({ journal: { entries: () => [] }, deps: { store: { requiredFormat: () => format } } });
const catalog = (time: number, ...tags: string[]) => ({ id: "", time, host: "", tags: ["catalog", ...tags] });

it("uses parts only once no member of an earlier version can meet them", () => {
  expect([initialLayout(inFormat(3), []), initialLayout(inFormat(4), [])]).toEqual([{}, { layout: "parts" }]);
  expect(() => requirePartsFormat(inFormat(3))).toThrow("format 4");
});

it("keeps the layout of a repository's newest backup", () => {
  expect(initialLayout(inFormat(4), [catalog(2), catalog(1, "layout:parts")])).toEqual({});
  expect(initialLayout(inFormat(4), [catalog(1), catalog(2, "layout:parts")])).toEqual({ layout: "parts" });
});
