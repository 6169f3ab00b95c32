import type { Json } from "#ids/json.ts";

type Services = Readonly<Record<string, Json>>;

/**
 * Makes a pure function of the document's entries run once for each version of them. All callers then share its result,
 * and must not change it. The document freezes each version, so entries that are not frozen are never remembered.
 */
export function oncePerVersion<Result>(
  compute: (services: Services) => Result,
): (services: Services) => Result {
  const results = new WeakMap<Services, Result>();
  return (services) =>
    Object.isExtensible(services) ? compute(services) : results.getOrInsertComputed(services, compute);
}
