import type { Condition } from "#health/condition.ts";
import { clause } from "#health/text.ts";

/** A condition with its problem and its advice as a terminal shows them. */
export function described({ code, severity, problem, advice }: Condition): {
  code: string;
  severity: string;
  problem: string;
  remedy: string | null;
} {
  return { code, severity, problem: clause(problem), remedy: advice && clause(advice) };
}
