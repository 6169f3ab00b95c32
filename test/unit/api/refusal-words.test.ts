import { expect, it } from "vitest";
import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { features } from "#features/features.ts";

/** The fields of a request that a pattern, a rule or a union refuses in the schema library's words. */
function unworded(schema: z.ZodType): string[] {
  const found: string[] = [];
  z.toJSONSchema(schema, {
    io: "input",
    unrepresentable: "any",
    override: ({ zodSchema, path }) => {
      const { def } = zodSchema._zod;
      const checks = (def.checks ?? []).map((check) => check._zod.def);
      const rules = checks.filter((one) => "fn" in one || ("format" in one && one.format === "regex"));
      const all = def.type === "union" ? [def, ...rules] : rules;
      if (all.some(({ error }) => error === undefined)) found.push(path.join("."));
    },
  });
  return found;
}

it("finds a field that would be refused with a regular expression or 'Invalid input'", () => {
  const schema = z.object({
    bare: z.string().regex(/^a$/).optional(),
    either: z.union([z.ipv4(), z.ipv6()]),
    worded: z.string().regex(/^a$/, "the letter a"),
  });
  expect(unworded(schema).sort()).toEqual(["properties.bare", "properties.either"]);
});

it("every request says in words what its fields take", () => {
  const found = features
    .flatMap(({ endpoints }) => Object.entries<Endpoint>(endpoints))
    .flatMap(([route, { params, query, body }]) =>
      [params, query, body].flatMap((part) => (part ? unworded(part) : [])).map((at) => `${route} ${at}`),
    );
  expect(found).toEqual([]);
});
