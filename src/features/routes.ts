import type { EndpointOf } from "#api/route.ts";
import { list } from "./list.ts";

type Listed = NonNullable<(typeof list)[keyof typeof list]["api"]>["routes"];
/** `A & B` of `A | B`. */
type All<Each> = (Each extends unknown ? (one: Each) => void : never) extends (all: infer Both) => void
  ? Both
  : never;

/**
 * Every request of the API but the event stream, the metrics and the OpenAPI document. Client, server and the pages about
 * them are made of this table and of the contracts; it is plain data, for the CLI starts with it.
 */
export const routes: All<Listed> = Object.assign({}, ...Object.values(list).map(({ api }) => api?.routes));

export type RouteName = keyof typeof routes;
/** What each route takes and answers. */
export type Endpoints = { readonly [Name in RouteName]: EndpointOf<(typeof routes)[Name]> };
