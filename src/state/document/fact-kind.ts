import type { z } from "zod";
import { validateInput } from "./check-input.ts";
import type { NodeFacts } from "./cluster-document.ts";
import { coreFacts } from "./node-facts.ts";

/** One fact about a host, which a feature publishes with `reconcilers.report`. */
export interface FactKind<Value = unknown, Report = Value> {
  /** The field in the node's facts. It is omitted while the value is null or an empty list. */
  readonly key: string;
  /** Never widen a released schema. A member of that release may then reject all facts of the node. */
  readonly schema: z.ZodType<Value | undefined>;
  /** If true, a report is written at once. Otherwise it is combined with other changes for up to a second. */
  readonly isUrgent?: boolean;
  /** Computes the value at each publication, if it also depends on the node's other facts. Default: the report. */
  resolve?(report: Report, facts: NodeFacts, published: Value | undefined): Value | undefined;
}

/** Undefined if the node has published no valid value. */
export function readFact<Value>(
  { key, schema }: Pick<FactKind<Value>, "key" | "schema">,
  facts: NodeFacts | undefined,
): Value | undefined {
  const stored: unknown = facts && Reflect.get(facts, key);
  return stored === undefined ? undefined : schema.safeParse(stored).data;
}

/** The latest report of each fact since the daemon started. */
export class ReportedFacts {
  readonly #reports: Map<FactKind, unknown>;

  /** The `kept` facts retain their published values until they are reported. */
  constructor(kept: readonly FactKind[] = []) {
    this.#reports = new Map(kept.map((kind) => [kind, undefined]));
  }

  set<Report>(kind: FactKind<unknown, Report>, report: Report | null): void {
    this.#reports.set(kind, report);
  }

  get<Report>(kind: FactKind<unknown, Report>): Report | null {
    return (this.#reports.get(kind) ?? null) as Report | null;
  }

  /** Adds the reported facts to those that the member has gathered itself. Throws if one violates its schema. */
  addTo(gathered: NodeFacts, published: NodeFacts | undefined): NodeFacts {
    let facts = gathered;
    for (const [kind, report] of this.#reports) {
      if (report === null) continue;
      const { key, schema, resolve = () => report } = kind;
      const previous = readFact(kind, published);
      const value = report === undefined ? previous : resolve(report, facts, previous);
      if (value === undefined || (Array.isArray(value) && value.length === 0)) continue;
      // The document validates the core facts, after `fitFacts` has truncated them.
      facts = { ...facts, [key]: key in coreFacts.shape ? value : validateInput(schema, value, key) };
    }
    return facts;
  }
}
