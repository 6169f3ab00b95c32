import type { z } from "zod";
import type { Job } from "./jobs.ts";
import type { Draft, Shape } from "./shape.ts";

/** What one route of `../routes.ts` takes and answers. */
export interface Endpoint {
  readonly summary: string;
  readonly params?: z.ZodType;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodType;
  /** Without one it starts a job, and answers with that. */
  readonly reply?: z.ZodType;
  /** The result of that job. */
  readonly result?: z.ZodType;
}

/** A schema without fields forbids each name, which is left out here: beside others it would forbid theirs. */
type Fields<T> = string extends keyof T ? object : T;
type Parsed<E, Key extends string> = E extends { readonly [K in Key]: infer S extends z.ZodType }
  ? Fields<Shape<S>>
  : object;
type Written<E, Key extends string> = E extends { readonly [K in Key]: infer S extends z.ZodType }
  ? Fields<Draft<S>>
  : object;

/** Path, query and body parameters in one object, as handlers get them. */
export type InputOf<E> = Parsed<E, "params"> & Parsed<E, "query"> & Parsed<E, "body">;
/**
 * The same as callers write them: defaults may be left out. The condition distributes over a union of endpoints, whose
 * combinations of parameters would otherwise exceed the compiler's limit.
 */
export type DraftOf<E> = E extends unknown
  ? Written<E, "params"> & Written<E, "query"> & Written<E, "body">
  : never;
export type ReplyOf<E> = E extends { readonly reply: infer S extends z.ZodType }
  ? Shape<S>
  : Job<ResultOf<E>>;
export type ResultOf<E> = E extends { readonly result: infer S extends z.ZodType } ? Shape<S> : never;
