import { z } from "zod";
import type { DeepReadonly, Json } from "#ids/json.ts";

/** What a schema yields, as callers see it: read-only all the way down. */
export type Shape<S extends z.ZodType> = DeepReadonly<z.output<S>>;
/** What a caller writes to satisfy a schema: defaults may be left out. */
export type Draft<S extends z.ZodType> = DeepReadonly<z.input<S>>;

/** RFC 3339 time in UTC. */
export const time = z.iso.datetime();
/** A host, cluster, service or key name: short and printable enough to be cut off, never parsed further. */
export const name = z.string().min(1).max(253);
/** A libp2p PeerId, or any unambiguous way to name a node: name or PeerId prefix. */
export const nodeReference = z.string().min(1).max(253);
/** Anything JSON can carry; a recursive schema would end as a dangling reference in the OpenAPI document. */
export const json = z.custom<Json>((value) => value !== undefined);
/** A switch that is off unless it is given. */
export const flag = (description: string) => z.boolean().default(false).describe(description);

/** Text for people. */
export const text = z.string().max(4096);

/** What to do, as the web page shows it. */
export const plainAdvice = z.object({
  text,
  command: text.nullable().describe("a recommended command for which the page has no button"),
  buttons: z.array(
    z.object({
      kind: z.string().describe("the kind of remedy, such as replaceDisk"),
      args: z.custom<object>().describe("the arguments of the remedy, such as the number of an OSD"),
      label: z.string(),
      view: z
        .string()
        .optional()
        .describe("the view of the page that the button opens; omitted if the button acts"),
      isRecommended: z.boolean().describe("false for an alternative or a last resort"),
    }),
  ),
});
export type PlainAdvice = Shape<typeof plainAdvice>;

/** What an error advises, if its code's remedy is too general. */
export const ownAdvice = {
  hint: z
    .string()
    .optional()
    .describe("advice for this particular failure, if the error code's standard remedy is too general"),
  advice: plainAdvice.optional().describe("the hint in the web page's words, with its remedies as buttons"),
};

/** Why what is planned would be refused, as the command itself would say it; null, or absent: it would not be. */
export const refusal = z
  .object({ code: z.string(), message: text, ...ownAdvice })
  .nullable()
  .optional();
export type Refusal = Shape<typeof refusal>;

/** The schema of every field named `logLines`. */
export const logLines = z
  .array(text)
  .readonly()
  .optional()
  .describe("lines of a log that explain the fault; a viewer of the web page does not get them");

/** In the result of a request that succeeds when it is repeated. */
export const unchangedFlag = z.literal(true).optional().describe("set if there was nothing to do");
