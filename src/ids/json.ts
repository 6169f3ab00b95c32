/** Anything JSON can carry; what crosses a wire or is stored is of this type. */
export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

// Strings are tested first, because a branded string also extends `object`.
export type DeepReadonly<T> = T extends string
  ? T
  : T extends (infer Item)[]
    ? readonly DeepReadonly<Item>[]
    : T extends object
      ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> }
      : T;

export function isObject(value: Json | undefined): value is { [key: string]: Json } {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

/** Those of an object; anything else has none. */
export function fieldsOf(value: Json | undefined): { readonly [key: string]: Json } {
  return isObject(value) ? value : {};
}

/** Undefined for what is no JSON. */
export function jsonIn(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
