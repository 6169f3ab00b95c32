import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { Cancellation } from "../api.ts";
import type { Report } from "../hooks.ts";
import { Dialog, useDialog } from "./dialog.tsx";
import { Field, type Fields, Form, type FormProps } from "./form.tsx";
import { outcomeTones, toastOfThrown } from "./outcome.ts";
import { useToast } from "./toast.tsx";

/** An outcome becomes a toast, and closes the dialog unless another dialog follows. A dialog alone shows the outcome itself. */
export type Ending = VNode | (Outcome & { readonly next?: VNode });

interface FormDialogProps extends Pick<FormProps, "submit" | "tone" | "ready" | "children"> {
  readonly title: string;
  readonly wide?: boolean;
  readonly onSubmit: (fields: Fields, report: Report) => Promise<Ending>;
}

/** If the user closes the dialog while its work is running, the work continues and its result becomes a toast. */
export function FormDialog({ title, wide, onSubmit, ...form }: FormDialogProps): VNode {
  const { open, close } = useDialog();
  const toast = useToast();
  const isOpen = useRef(true);
  useEffect(
    () => () => {
      isOpen.current = false;
    },
    [],
  );
  const submit = async (fields: Fields, report: Report): Promise<void> => {
    try {
      const ending = await onSubmit(fields, report);
      toast(null, "ok", title);
      if (!("kind" in ending)) return open(ending);
      toast(ending.text, outcomeTones[ending.kind]);
      if (ending.next) open(ending.next);
      else close();
    } catch (error) {
      if (isOpen.current && !(error instanceof Cancellation)) throw error;
      toast(...toastOfThrown(error), title);
      if (isOpen.current) close();
    }
  };
  return (
    <Dialog title={title} wide={wide}>
      <Form {...form} onSubmit={submit} onCancel={close} />
    </Dialog>
  );
}

interface ConfirmDialogProps extends Pick<FormDialogProps, "title" | "submit" | "ready"> {
  /** What the user must type; null if nothing. The server checks the phrase again. */
  readonly phrase: string | null;
  readonly onConfirm: (typed: string, report: Report, fields: Fields) => Promise<Ending>;
  /** The plan: what will happen, and what the cluster survives afterwards. */
  readonly children: ComponentChildren;
}

/** Confirms a destructive action. Set `ready` to false until the plan is shown and allows the action. */
export function ConfirmDialog({
  phrase,
  ready = true,
  onConfirm,
  children,
  ...dialog
}: ConfirmDialogProps): VNode {
  const [typed, setTyped] = useState("");
  const [attempts, setAttempts] = useState(0);
  // A request that failed may still have acted, so each attempt needs its own confirmation.
  const confirm = (fields: Fields, report: Report): Promise<Ending> =>
    onConfirm(typed, report, fields).finally(() => {
      setTyped("");
      setAttempts(attempts + 1);
    });
  return (
    <FormDialog
      {...dialog}
      tone={phrase === null ? "primary" : "danger"}
      ready={ready && (phrase === null || typed === phrase)}
      onSubmit={confirm}
    >
      <div class="plan stack">{children}</div>
      {phrase !== null && (
        <div class="plan" hidden={!ready}>
          <Field
            key={attempts}
            label={`Type “${phrase}” to confirm`}
            name="confirmation"
            onInput={(text) => setTyped(text.trim())}
          />
        </div>
      )}
    </FormDialog>
  );
}
