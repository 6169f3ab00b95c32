import type { z } from "zod";
import { counted } from "#ids/counted.ts";
import { invalidRequest } from "./envelopes.ts";

const mostProblems = 5;

const typeNames: Readonly<Record<string, string>> = {
  string: "text",
  number: "a number",
  int: "a whole number",
  boolean: "true or false",
  array: "a list",
  object: "an object",
  record: "an object",
};

const formatNames: Readonly<Record<string, string>> = {
  email: "an email address, such as alice@example.com",
  url: "a complete address, such as https://example.com",
  ipv4: "an IPv4 address, such as 192.0.2.7",
  ipv6: "an IPv6 address, such as 2001:db8::7",
  datetime: "a date and time, such as 2030-01-31T18:00:00Z",
  uuid: "a UUID",
};

/** Returns a part of a request as its schema yields it. Throws USAGE, with the first problem of each wrong field. */
export function validated<Value>(schema: z.ZodType<Value>, input: unknown, place: string): Value {
  const parsed = schema.safeParse(input, { error: problemOf });
  if (parsed.success) return parsed.data;
  const byField = Map.groupBy(parsed.error.issues, ({ path }) => path.map(String).join("."));
  const issues = [...byField.values()].flatMap((all) => all.slice(0, 1)).slice(0, mostProblems);
  throw invalidRequest(
    issues.map(({ path, message }) => ({ place, path: path.map(String), problem: message })),
  );
}

/** Returns the message for a validation problem if the schema defines no message for it. */
function problemOf(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case "invalid_type":
      return issue.input === undefined
        ? "a value is required"
        : `must be ${typeNames[issue.expected] ?? issue.expected}`;
    case "too_small":
      if (issue.origin !== "number" && issue.origin !== "int" && issue.minimum === 1)
        return "must not be empty";
      return (
        limitText(issue.origin, issue.inclusive === false ? "more than" : "at least", issue.minimum) ??
        "the number is too small"
      );
    case "too_big":
      return (
        limitText(issue.origin, issue.inclusive === false ? "less than" : "at most", issue.maximum) ??
        "the number is too large"
      );
    case "invalid_value":
      return `must be ${new Intl.ListFormat("en", { type: "disjunction" }).format(issue.values.map(String))}`;
    case "unrecognized_keys":
      return `this version does not know the field ${issue.keys.join(", ")}`;
    case "invalid_format":
      return issue.format in formatNames ? `must be ${formatNames[issue.format]}` : "the format is not valid";
    default:
      return "the value is not valid";
  }
}

/** Describes a limit. Returns undefined for JavaScript's safe integer range, which is not a limit of the product. */
function limitText(origin: string, relation: string, limit: number | bigint): string | undefined {
  const count = Number(limit);
  if (origin === "string") return `must have ${relation} ${counted(count, "character")}`;
  if (origin === "array") return `must have ${relation} ${counted(count, "item")}`;
  return Math.abs(count) >= Number.MAX_SAFE_INTEGER ? undefined : `must be ${relation} ${count}`;
}
