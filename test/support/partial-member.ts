import type { KindRegistry } from "#control/services/registry.ts";
import type { Json } from "#ids/json.ts";
import type { MemberContext } from "#node/member/member-context.ts";

type NoResult = ReturnType<() => void>;

/**
 * `T` with every property and every function result optional, at every depth. Identifiers and literal types become
 * plain strings and numbers, so that a test can write "n1" for a peer. JSON values and unused results are not checked.
 */
type Parts<T> = [Json] extends [T] ? unknown : [T] extends [NoResult] ? unknown : T | PartsOfEach<T>;

type PartsOfEach<T> = T extends string
  ? string
  : T extends number
    ? number
    : T extends KindRegistry
      ? T
      : T extends (...args: infer Arguments) => infer Result
        ? (...args: Arguments) => Parts<Result> | undefined
        : T extends Promise<infer Value>
          ? Promise<Parts<Value> | undefined>
          : T extends ReadonlyMap<infer Key, infer Value>
            ? ReadonlyMap<Parts<Key>, Parts<Value>>
            : T extends readonly (infer Value)[]
              ? readonly Parts<Value>[]
              : T extends object
                ? { readonly [Key in keyof T]?: Parts<T[Key]> | undefined }
                : T;

/**
 * A member that has only the parts which a test needs. The compiler checks the names and types of the given parts, so
 * a test stops compiling when a part that it imitates changes. It does not check that every needed part is given.
 */
export function partialMember(parts: Parts<MemberContext>): MemberContext {
  return partial<MemberContext>(parts);
}

/** Like `partialMember`, for any other type. */
export function partial<T>(parts: NoInfer<Parts<T>>): T {
  return parts as T;
}
