import { MicrocephError } from "#errors/microceph-error.ts";
import { decimalSize } from "#ids/byte-size.ts";
import type { Expression, Value } from "./parse.ts";

/** The properties of a disk that an expression can test. */
export interface MatchFacts {
  readonly type: string;
  readonly vendor: string;
  readonly model: string;
  /** The size in bytes. */
  readonly size: number;
  /** The disk's stable path. */
  readonly devnode: string;
  /** The kernel's path, such as /dev/sda. `@devnode` matches both this path and the stable path. */
  readonly kernelPath: string;
  /** True if a match would erase the content of the disk. */
  readonly wouldErase?: boolean;
  /** Short name of the node. */
  readonly host: string;
}

/** Whether a case-insensitive pattern matches a text. Throws if the match takes too long. */
export type PatternTest = (pattern: string, text: string) => boolean;

/** Whether a disk matches an expression. Throws USAGE for a meaningless comparison, and the errors of `test`. */
export function matches(expression: Expression, facts: MatchFacts, test: PatternTest): boolean {
  return truth(evaluate(expression, facts, test));
}

function evaluate(expression: Expression, facts: MatchFacts, test: PatternTest): Value {
  switch (expression.kind) {
    case "value":
      return expression.value;
    case "variable": {
      const value = facts[expression.name];
      return typeof value === "string" && !["devnode", "host"].includes(expression.name)
        ? value.toLowerCase()
        : value;
    }
    case "call": {
      const argument = (index: number): Value => {
        const found = expression.arguments[index];
        // The parser has checked the number of arguments, so the argument exists.
        return found === undefined ? false : evaluate(found, facts, test);
      };
      const list = expression.arguments;
      const values = (index: number): Value[] => {
        const found = list[index];
        const isDevnode = found?.kind === "variable" && found.name === "devnode";
        return isDevnode ? [facts.devnode, facts.kernelPath] : [argument(index)];
      };
      /**
       * Whether a comparison holds for any value of its operands. `@devnode` has two values, the disk's stable path and
       * its kernel path, so a negated comparison excludes a disk by either path.
       */
      const compare = (holds: (a: Value, b: Value) => boolean): boolean => {
        const first = values(0);
        return list.some(
          (_, index) => index > 0 && values(index).some((b) => first.some((a) => holds(a, b))),
        );
      };
      switch (expression.name) {
        case "and":
          return list.every((one) => truth(evaluate(one, facts, test)));
        case "or":
          return list.some((one) => truth(evaluate(one, facts, test)));
        case "not":
          return !truth(argument(0));
        case "in":
          return compare(equal);
        case "re": {
          const pattern = textOf(argument(0));
          const found = values(1).map((text) => test(pattern, textOf(text)));
          if (facts.wouldErase && found.includes(true) && found.includes(false))
            assertNamesOnePath(pattern, facts);
          return found.includes(true);
        }
        case "eq":
          return compare(equal);
        case "ne":
          return !compare(equal);
        case "gt":
          return order(argument(0), argument(1)) > 0;
        case "ge":
          return order(argument(0), argument(1)) >= 0;
        case "lt":
          return order(argument(0), argument(1)) < 0;
        case "le":
          return order(argument(0), argument(1)) <= 0;
      }
    }
  }
}

/**
 * Throws USAGE unless the pattern begins with a prefix such as `^/dev/sd` or `^/dev/disk/`. A disk has both a kernel
 * path and a stable path, and the prefix shows which path the user means. A pattern such as `[bc]$` could match the
 * other path by accident.
 */
function assertNamesOnePath(pattern: string, { devnode, kernelPath }: MatchFacts): void {
  if (/^\^?\/dev\/[a-z]{2}[^|]*$/i.test(pattern)) return;
  throw new MicrocephError(
    "USAGE",
    `${kernelPath} and ${devnode} are two paths of one disk that contains data, and the pattern '${pattern}' matches only one of them; begin the pattern with the kind of path that you mean, such as ^/dev/sd or ^/dev/disk/. For alternatives, combine several patterns with or() instead of using | in one pattern`,
  );
}

function truth(value: Value): boolean {
  return typeof value === "boolean" ? value : value !== "" && value !== 0;
}

function textOf(value: Value): string {
  return typeof value === "string" ? value : String(value);
}

function equal(a: Value, b: Value): boolean {
  if (typeof a === "number" && typeof b === "string") return a === decimalSize(b);
  if (typeof b === "number" && typeof a === "string") return b === decimalSize(a);
  return typeof a === typeof b ? folded(a) === folded(b) : folded(textOf(a)) === folded(textOf(b));
}

function folded(value: Value): Value {
  return typeof value === "string" ? value.toLowerCase() : value;
}

/** Negative, 0 or positive, as for `sort`. */
function order(a: Value, b: Value): number {
  if (typeof a === "number" || typeof b === "number") return numberOf(a) - numberOf(b);
  const [left, right] = [textOf(a), textOf(b)];
  return left === right ? 0 : left < right ? -1 : 1;
}

function numberOf(value: Value): number {
  const number = typeof value === "string" ? decimalSize(value) : Number(value);
  if (number === undefined) {
    throw new MicrocephError("USAGE", `cannot compare number with non-numeric string '${value}'`);
  }
  return number;
}
