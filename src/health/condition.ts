import type { HealthCode } from "./codes/topics.ts";
import type { LogLines, WithLogLines } from "./log-quote.ts";
import { clause, clipped, type Reader, type Text, terminal } from "./text.ts";

export type Severity = "error" | "warning" | "info";

/** The most severe comes first. */
export const severities: readonly Severity[] = ["error", "warning", "info"];

/** Only the ID identifies a member: a reinstalled host has the same name as the member that it replaces. */
export interface MemberRef {
  readonly id: string;
  readonly name: string;
}

/** What a condition is about. */
export interface Subject {
  readonly member?: MemberRef;
  /** The IP address of a node that is not a member. */
  readonly address?: string;
  /** The kind of a service, such as `rgw`. */
  readonly service?: string;
  /** Ceph's ID of a daemon, such as `osd.3` or `mon.n1`. */
  readonly daemon?: string;
}

/** What is the same for every occurrence of a condition. */
export interface Traits {
  /** It is stable, and part of the ID of the condition's incident. */
  readonly code: string;
  /** The codes of the conditions and of Ceph's health checks that follow from this one. They join its incident. */
  readonly causes?: readonly string[];
  /** True if only the node that has the condition can observe it. Each node then has an incident of its own. */
  readonly isLocal?: boolean;
  /** True if the condition's incident must say whether the data is safe. */
  readonly affectsData?: boolean;
  /** The stages of one problem share an incident ID, so that the incident worsens instead of being replaced. */
  readonly incidentId?: string;
  /** True for a warning about something that an operator has decided. It opens no incident. */
  readonly isDeliberate?: boolean;
  /** For a fault that Ceph reports late or never: the summary of a health check that turns HEALTH_OK into HEALTH_WARN. */
  readonly healthCheck?: string;
}

/** One thing that is wrong, or worth knowing, right now. */
export interface Condition extends Traits, WithLogLines {
  readonly severity: Severity;
  readonly subject: Subject;
  readonly problem: Text;
  /** Null only for a notice. */
  readonly advice: Text | null;
  /** The problem and the advice in one line, for a terminal. No code may draw conclusions from it. */
  readonly text: string;
  /** What Ceph or another program reported, in its own words. Rules may draw conclusions from these words. */
  readonly quoted?: string | undefined;
  /** True for a health check of Ceph. `quoted` is then its summary, or one line of its detail. */
  readonly isCephs?: boolean;
}

type FromArgs<Args, Value> = Value | ((args: Args) => Value);

export type Declaration<Args> = Traits & {
  readonly code: HealthCode;
  /** How long the state must last before `raiseAfter` reports it. */
  readonly delayMs?: number;
  readonly subject?: (args: Args) => Subject;
  readonly quoted?: (args: Args) => string | undefined;
  readonly logLines?: (args: Args) => LogLines | undefined;
  /** What is wrong, and what follows from it, without a full stop. */
  readonly problem: FromArgs<Args, Text>;
} & (
    | {
        readonly severity: FromArgs<Args, Severity>;
        /** What to do. It follows the problem after a semicolon, or after a full stop if it begins with a capital. */
        readonly advice: FromArgs<Args, Text>;
      }
    | { readonly severity: "info"; readonly advice?: FromArgs<Args, Text | null> }
  );

export interface ConditionKind<Args> {
  readonly code: string;
  raise(args: Args): Condition;
  /** The condition, if its state has lasted for the declared delay. */
  raiseAfter(lastedMs: number, args: Args): Condition[];
}

export function defineCondition<Args = void>(declaration: Declaration<Args>): ConditionKind<Args> {
  const { severity, subject, quoted, logLines, problem, advice = null, delayMs = 0, ...traits } = declaration;
  const raise = (args: Args): Condition => {
    const given = <Value extends Severity | Text | null>(field: FromArgs<Args, Value>): Value =>
      typeof field === "function" ? field(args) : field;
    const wording = { problem: given(problem), advice: given(advice) };
    const lines = logLines?.(args);
    return {
      ...traits,
      severity: given(severity),
      subject: subject?.(args) ?? {},
      quoted: quoted?.(args),
      ...(lines && { logLines: lines }),
      ...wording,
      text: lineOf(wording),
    };
  };
  return {
    code: traits.code,
    raise,
    raiseAfter: (lastedMs, args) => (lastedMs < delayMs ? [] : [raise(args)]),
  };
}

/** The problem and the advice in one line. */
export function lineOf(
  { problem, advice }: Pick<Condition, "problem" | "advice">,
  reader: Reader = terminal,
): string {
  if (advice === null) return clause(problem, reader);
  const next = clause(advice, reader);
  return clipped(`${clause(problem, reader)}${/^[A-Z]/.test(next) ? "." : ";"} ${next}`);
}

export function withCodes(conditions: readonly Condition[], ...codes: readonly string[]): Condition[] {
  return conditions.filter(({ code }) => codes.includes(code));
}

export function hasCode(
  conditions: readonly Pick<Condition, "code">[],
  ...codes: readonly string[]
): boolean {
  return conditions.some(({ code }) => codes.includes(code));
}
