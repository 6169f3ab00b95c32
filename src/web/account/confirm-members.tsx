import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import type { Founder } from "../../api/contract/mesh-status.ts";
import { foundersQuestion, removalAdvice } from "../../api/founders-text.ts";
import { beforeData, call, Refusal } from "../api.ts";
import { Dialog, Dialogs, useDialog } from "../kit/dialog.tsx";

/** Asks about the members before the cluster stores its first data. The question appears above the form that was sent. */
export function ConfirmMembers(): VNode {
  return (
    <Dialogs>
      <Asker />
    </Dialogs>
  );
}

/** Null if the user has closed the question without an answer. */
type Answer = boolean | null;

function Asker(): null {
  const { open } = useDialog();
  useEffect(() => {
    const ask = (founders: readonly Founder[]): Promise<Answer> =>
      new Promise((resolve) => open(<Question founders={founders} onAnswer={resolve} />));
    beforeData.run = () => confirmMembers(ask);
  }, [open]);
  return null;
}

async function confirmMembers(ask: (founders: readonly Founder[]) => Promise<Answer>): Promise<void> {
  const { founders } = await call("founding", {});
  if (founders === null) return;
  const answer = await ask(founders);
  if (answer === null)
    throw new Refusal("CANCELLED", "nothing was created, because the question was not answered");
  const ended = await call("endFounding", {});
  // Another machine can join while the question waits for its answer.
  const hasGrown = ended.founders.some(({ id }) => !founders.some((known) => known.id === id));
  if (answer && (!hasGrown || (await ask(ended.founders)))) return;
  const message =
    "nothing was created, because you did not confirm the members. New machines now need your approval";
  throw new Refusal("CONFIRMATION_NEEDED", message, removalAdvice(ended.founders));
}

interface QuestionProps {
  readonly founders: readonly Founder[];
  readonly onAnswer: (answer: Answer) => void;
}

function Question({ founders, onAnswer }: QuestionProps): VNode {
  const { close } = useDialog();
  useEffect(() => () => onAnswer(null), [onAnswer]);
  const answer = (areOwn: boolean): void => {
    onAnswer(areOwn);
    close();
  };
  return (
    <Dialog title={foundersQuestion}>
      <p>These machines have formed the cluster, and each can read everything that you store in it:</p>
      <ul class="lines">
        {founders.map(({ id, name, address }) => (
          <li key={id}>
            <b>{name}</b> <span class="quiet">{address}</span>
          </li>
        ))}
      </ul>
      <p class="quiet">After your answer, a new machine joins only with your approval.</p>
      <div class="row">
        <button type="button" onClick={() => answer(false)}>
          No
        </button>
        <button type="button" class="primary" onClick={() => answer(true)}>
          Yes, all are mine
        </button>
      </div>
    </Dialog>
  );
}
