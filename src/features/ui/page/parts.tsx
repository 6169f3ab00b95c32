import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { refusalSentence } from "../sentences.ts";
import { call, type Refusal } from "./api.ts";
import { type Action, type Answer, type Tell, useAction, useAnswer } from "./hooks.ts";

interface Titled {
  readonly title: string;
  readonly children?: ComponentChildren;
}

export function Section({ title, children }: Titled): VNode {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}

export function Refused({ refusal }: { readonly refusal: Refusal | undefined }): VNode | null {
  if (refusal === undefined) return null;
  return (
    <p class="error" role="alert">
      {refusalSentence(refusal.message)} <small>{refusal.code}</small>
    </p>
  );
}

/** Shows an answer only while it is the latest word: what could not be asked again may be untrue by now. */
export function Shown<T>({
  answer,
  children,
}: {
  readonly answer: Answer<T>;
  readonly children: (value: T) => VNode;
}): VNode {
  if (answer.refusal !== undefined) return <Refused refusal={answer.refusal} />;
  return answer.value === undefined ? <p class="quiet">Loading…</p> : children(answer.value);
}

export function Progress({ action }: { readonly action: Action }): VNode {
  if (action.step === null) return <Refused refusal={action.refusal} />;
  return (
    <p role="status">
      <progress aria-label="Working" /> {action.step}
    </p>
  );
}

interface FormProps {
  readonly button: string;
  readonly act: (field: (name: string) => string, tell: Tell) => Promise<unknown>;
  readonly children?: ComponentChildren;
}

export function Form({ button, act, children }: FormProps): VNode {
  const action = useAction();
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        const fields = new FormData(event.currentTarget);
        action.run((tell) => act((name) => String(fields.get(name) ?? "").trim(), tell));
      }}
    >
      <div class="row">
        {children}
        <button type="submit" class="main" aria-disabled={action.step !== null}>
          {button}
        </button>
      </div>
      <Progress action={action} />
    </form>
  );
}

export function Field({
  label,
  ...input
}: {
  readonly label: string;
  readonly name: string;
  readonly placeholder: string;
}): VNode {
  return (
    <label>
      {label}
      <input required autocapitalize="none" autocomplete="off" spellcheck={false} {...input} />
    </label>
  );
}

interface OpenerProps extends Titled {
  readonly label: string;
  readonly class?: string;
}

/** A button that opens a dialog; what is in the dialog exists only while that is open. */
export function Opener({ label, title, children, class: kind = "" }: OpenerProps): VNode {
  const [open, setOpen] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (open) dialog.current?.showModal();
  }, [open]);
  return (
    <>
      <button type="button" class={kind} title={title} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {open && (
        <dialog ref={dialog} aria-label={title} onClose={() => setOpen(false)}>
          <div class="row apart">
            <h2>{title}</h2>
            <button type="button" onClick={() => dialog.current?.close()}>
              Close
            </button>
          </div>
          {children}
        </dialog>
      )}
    </>
  );
}

/** `microceph explain SUBJECT`, by a click. */
export function Why({ subject, ...opener }: OpenerProps & { readonly subject: string }): VNode {
  return (
    <Opener class="chip" {...opener}>
      {opener.children}
      <Reasons subject={subject} />
    </Opener>
  );
}

function Reasons({ subject }: { readonly subject: string }): VNode {
  const answer = useAnswer(() => call("explain", { subject }), 10);
  return <Shown answer={answer}>{({ reasons }) => <Lines lines={reasons} />}</Shown>;
}

export function Lines({ lines }: { readonly lines: readonly string[] }): VNode {
  return (
    <ul class="lines">
      {[...new Set(lines)].map((line) => (
        <li key={line}>{line}</li>
      ))}
    </ul>
  );
}

/** Turns at Ceph's own mark for "nearly full". */
export function Fill({
  label,
  used,
  size,
}: {
  readonly label: string;
  readonly used: number;
  readonly size: number;
}): VNode {
  return <meter aria-label={label} value={size === 0 ? 0 : used / size} low={0.7} high={0.85} optimum={0} />;
}
