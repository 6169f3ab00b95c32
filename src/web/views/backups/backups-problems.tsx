import type { VNode } from "preact";
import type { BackupTarget, Fault } from "#features/protection/backup/contract.ts";
import { faultAdvice } from "#features/protection/backup/targets/fault-advice.ts";
import { pageAdvice } from "#health/report.ts";
import { say, withFullStop } from "#health/text.ts";
import { Copy } from "../../kit/copy.tsx";
import { Notice, Prose } from "../../kit/layout.tsx";
import { localTime } from "../../model/words.ts";
import { Advice } from "../remedy-button.tsx";

interface Problem {
  readonly tone: "warning" | "error";
  readonly text: string;
  readonly fault?: Fault | undefined;
  /** The card's button that repeats what has failed. */
  readonly retry: string;
}

/** What is wrong with a target. Only the newest known cause gets advice, because the others may be outdated. */
export function TargetProblems({ target }: { readonly target: BackupTarget }): VNode {
  const { warning, last_backup: backup, last_verify: check } = target;
  const problems: Problem[] = [];
  const retry = "Back up now";
  if (warning) problems.push({ ...warning, tone: "warning", text: `Warning: ${warning.error}`, retry });
  if (backup?.error) {
    const text = `The backup on ${localTime(backup.at)} failed: ${backup.error}`;
    problems.push({ ...backup, tone: "error", text, retry });
  }
  if (check?.error) {
    const text = `The check on ${localTime(check.at)} failed: ${check.error}`;
    problems.push({ ...check, tone: "error", text, retry: "Check now" });
  }
  const advised = problems.find(({ fault }) => fault !== undefined);
  return (
    <>
      {problems.map((problem) => (
        <Notice key={problem.text} tone={problem.tone}>
          <Prose text={withFullStop(problem.text)} />
          {problem === advised && <Remedy target={target} {...problem} />}
        </Notice>
      ))}
    </>
  );
}

function Remedy({ target, fault, retry }: Problem & { readonly target: BackupTarget }): VNode | null {
  const advice = fault && faultAdvice(fault, target, say`choose “${retry}”`);
  if (!advice) return null;
  return (
    <div class="stack">
      <Advice advice={pageAdvice(advice, {})} />
      {fault.kind === "key-refused" && fault.key && <Copy text={fault.key} label="the public key" />}
    </div>
  );
}
