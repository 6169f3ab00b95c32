import type { z } from "zod";
import type { Json } from "#ids/json.ts";
import { type AdmissionRequest, reopens } from "./admission-policy.ts";
import { parseBoundedJson } from "./bounded-json.ts";
import type { DocumentProblem } from "./cluster-document.ts";
import { keyOf } from "./entries.ts";
import type { EntryKind } from "./entry-kind.ts";
import {
  admissionRequest,
  approvalSchema,
  firstIssue,
  joinToken,
  maxEntryLength,
  osdRemoval,
} from "./entry-schemas.ts";
import type { FactKind } from "./fact-kind.ts";
import { type MergeRule, wholeValue } from "./merge-rule.ts";
import type { KeyRule } from "./versions.ts";

const textRule: KeyRule = { merge: wholeValue(), parse: (text) => text, format: String };

function jsonRule<Value>(schema: z.ZodType<Value>, merge: MergeRule<Value>): KeyRule {
  return {
    merge,
    parse: (text) => schema.safeParse(jsonIn(text)).data,
    format: JSON.stringify,
    isAutomatic: (value?: Value) => value !== undefined && merge.isDerived?.(value) === true,
  };
}

/**
 * Builds a merge rule under which the strictest of several concurrent values wins. `choice` is the name of the property
 * by which values are compared. `order` lists the possible values of that property, with the strictest last. A warning
 * about a conflict mentions only that property.
 */
function strictest<Value>(
  schema: z.ZodType<Value>,
  choice: keyof Value & string,
  order: readonly string[],
): KeyRule & Required<Pick<KeyRule, "rank">> {
  const choiceOf = (value: unknown): string => String((value as Value)[choice]);
  return {
    ...jsonRule(schema, { ...wholeValue(), split: (value) => ({ [choice]: choiceOf(value) }) }),
    rank: (value) => order.indexOf(choiceOf(value)),
  };
}

const admissionRule = strictest(admissionRequest, "mode", ["auto", "approve", "closed"]);
/**
 * The rule for settings that a daemon writes to track an operation in progress. If one daemon writes the setting for a
 * new operation while another deletes it for a finished operation, the write must win.
 */
const operationRule: KeyRule = { ...textRule, recreates: true, isAutomatic: () => true };

/** The rules of the built-in entries, by the first part of the key. Settings and labels use `textRule`. */
const coreRules: Readonly<Record<string, KeyRule>> = {
  admission: {
    ...admissionRule,
    rank: (request: AdmissionRequest, all: AdmissionRequest[]) =>
      all.some((other) => reopens(other, request)) ? 0 : admissionRule.rank(request, all),
    isAutomatic: (request?: AdmissionRequest) => request?.mode === "approve" && request.until !== null,
    recreates: true,
  },
  // One member may deny a node while another member deletes the node's approval entry. With `recreates`, a write wins
  // over a concurrent deletion, so the denial is kept.
  approval: { ...strictest(approvalSchema, "verdict", ["approve", "deny"]), recreates: true },
  removal: strictest(osdRemoval, "mode", ["now", "replace-now", "fewer-copies", "replace", "drain"]),
  // A rule with a `rank` method keeps all concurrent values instead of merging them, so readers see every node that has
  // used the token. `isAutomatic` suppresses the warning to the owner if a token is used and deleted concurrently.
  token: { ...jsonRule(joinToken, wholeValue()), rank: () => 0, isAutomatic: () => true },
};

const servicePrefix = keyOf.service("");

/** The features' declarations of the document keys that they write. */
export interface Declarations {
  /**
   * The kinds of document entries that the feature stores. The entries for the desired state of the feature's
   * `services` need not be listed.
   */
  readonly entries?: readonly EntryKind[];
  /**
   * The names of the settings that daemons write to track an operation, as opposed to settings that the owner chooses.
   * A name that ends with a dot is a prefix.
   */
  readonly operationSettings?: readonly string[];
  /** The feature's facts that stay published after a restart of the daemon, until they are reported again. */
  readonly keptFacts?: readonly FactKind[];
}

/**
 * Looks up, for a document key, whether the entry is an observation or a setting, which rule merges its concurrent
 * edits, and what the entry is called in messages.
 */
export class KeyRules {
  readonly #kinds: readonly EntryKind[];
  readonly #operationKeys: readonly string[];

  constructor({ entries = [], operationSettings = [] }: Declarations) {
    this.#kinds = entries;
    this.#operationKeys = operationSettings.map(keyOf.setting);
  }

  isObserved(key: string): boolean {
    return key.startsWith("node/") || this.#kindOf(key)?.kind.spec.merge === "observed";
  }

  of(key: string): KeyRule {
    const spec = this.#kindOf(key)?.kind.spec;
    if (spec !== undefined && spec.merge !== "observed") return jsonRule(spec.schema, spec.merge);
    if (this.#operationKeys.some((own) => (own.endsWith(".") ? key.startsWith(own) : key === own)))
      return operationRule;
    const [section = ""] = key.split("/");
    return (Object.hasOwn(coreRules, section) && coreRules[section]) || textRule;
  }

  /**
   * The name of a feature's entry in messages to the owner. Undefined if no feature declares the key, or if `text` is
   * not a valid value.
   */
  titleOf(key: string, text: string): string | undefined {
    const found = this.#kindOf(key);
    const value = found?.kind.spec.schema.safeParse(jsonIn(text)).data;
    return value === undefined ? undefined : found?.kind.spec.title?.(value, found.id);
  }

  /**
   * Lists the entries that do not match the schema that their feature declares. An entry that no feature declares is
   * not listed, because another version of the daemon may have written it.
   */
  invalidServices(services: ReadonlyMap<string, Json>): DocumentProblem[] {
    return [...services].flatMap(([name, stored]) => {
      const path = keyOf.service(name);
      const found = this.#kindOf(path);
      if (found === undefined) return [];
      if (found.kind.get({ [name]: stored }, found.id) !== undefined) return [];
      const { error } = found.kind.spec.schema.safeParse(stored);
      const cause = error === undefined ? "it is stored under another entry's key" : firstIssue(error);
      return { path, text: `this entry is not in effect, because it cannot be read (${cause})` };
    });
  }

  #kindOf(key: string): { readonly kind: EntryKind; readonly id: string } | undefined {
    if (!key.startsWith(servicePrefix)) return undefined;
    for (const kind of this.#kinds) {
      const id = kind.idIn(key.slice(servicePrefix.length));
      if (id !== null) return { kind, id };
    }
    return undefined;
  }
}

function jsonIn(text: string): unknown {
  try {
    return parseBoundedJson(text, maxEntryLength);
  } catch {
    return undefined;
  }
}
