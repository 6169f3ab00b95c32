import type { VNode } from "preact";
import { refusalSentence } from "../../features/admin/page-server/sentences.ts";
import type { Refusal } from "../api.ts";
import type { Action, Answer } from "../hooks.ts";
import { plainWords } from "../model/words.ts";
import { Notice, Prose } from "./layout.tsx";

export function Refused({ refusal }: { readonly refusal: Refusal | undefined }): VNode | null {
  if (refusal === undefined) return null;
  // A remedy that names a command or an option is of no use in a browser.
  const remedy = /`|--/.test(refusal.remedy) ? "" : refusal.remedy;
  // A mistake in a form needs no code to look up.
  const code = refusal.code === "USAGE" ? "" : refusal.code;
  return (
    <div role="alert">
      <Notice tone="error">
        <Prose text={refusalSentence(refusal.message)} /> {remedy} <small>{code}</small>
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
      <span>{plainWords(step).replace(/^[a-z](?=[a-z]+ing\b)/, (letter) => letter.toUpperCase())}</span>
      {percent ? (
        <progress key="known" aria-label="Progress" max={100} value={percent} />
      ) : (
        <progress key="unknown" aria-label="Progress" />
      )}
    </div>
  );
}
