import type { ComponentChildren, VNode } from "preact";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Dialog } from "../kit/dialog.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Lines } from "../kit/layout.tsx";

interface ExplanationProps {
  readonly title: string;
  readonly subject: string;
  readonly children?: ComponentChildren;
}

/** A dialog with the output of `microceph explain SUBJECT`, below its children. */
export function Explanation({ title, subject, children }: ExplanationProps): VNode {
  const answer = useAnswer(() => call("explain", { subject }), 10);
  return (
    <Dialog title={title} wide>
      {children}
      <h3>State and decisions</h3>
      <Shown answer={answer}>{({ reasons }) => <Lines lines={reasons} />}</Shown>
    </Dialog>
  );
}
