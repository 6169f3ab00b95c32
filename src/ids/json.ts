/** Anything JSON can carry; what crosses a wire or is stored is of this type. */
export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

/** Those of an object; anything else has none. */
export function fieldsOf(value: Json | undefined): { readonly [key: string]: Json } {
  return value !== null && typeof value === "object" && !Array.isArray(value) ? value : {};
}

/** Undefined for what is no JSON. */
export function jsonIn(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
