import type { VNode } from "preact";
import type { Refusal } from "../api.ts";
import type { Action, Answer } from "../hooks.ts";
import { Notice, Prose } from "./layout.tsx";
import { RefusalText } from "./refusal-text.tsx";

interface RefusedProps {
  readonly refusal: Refusal | undefined;
  /** What the headline begins with. */
  readonly label?: string;
}

export function Refused({ refusal, label = "Error" }: RefusedProps): VNode | null {
  if (refusal === undefined) return null;
  return (
    <div role="alert">
      <Notice tone="error">
        <RefusalText refusal={refusal} label={label} />
      </Notice>
    </div>
  );
}

interface ShownProps<T> {
  readonly answer: Answer<T>;
  readonly children: (value: T) => VNode | null;
}

/** Shows an answer only while the last request has succeeded, because an older answer may no longer be true. */
export function Shown<T>({ answer, children }: ShownProps<T>): VNode | null {
  if (answer.refusal !== undefined) return <Refused refusal={answer.refusal} />;
  if (answer.value !== undefined) return children(answer.value);
  return (
    <p class="loading">
      <span class="spinner" /> Loading…
    </p>
  );
}

/** The progress of an action, or why it failed. */
export function Progress({ action: { progress, refusal } }: { readonly action: Action }): VNode {
  if (progress === null) return <Refused refusal={refusal} />;
  return (
    <div role="status">
      <ProgressBar {...progress} />
    </div>
  );
}

interface ProgressBarProps {
  readonly step: string;
  /** Undefined if it is unknown. */
  readonly percent?: number | undefined;
}

export function ProgressBar({ step, percent }: ProgressBarProps): VNode {
  return (
    <div class="progress">
      <span>
        <Prose text={step} />
      </span>
      {percent ? (
        <progress key="known" aria-label="Progress" max={100} value={percent} />
      ) : (
        <progress key="unknown" aria-label="Progress" />
      )}
    </div>
  );
}
