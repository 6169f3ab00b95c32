import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { confirmFounders, foundersHeading, foundersQuestion } from "#api/confirm-founders.ts";
import type { Founder } from "#api/contract/mesh-status.ts";
import { beforeData, call, Refusal } from "../api.ts";
import { change } from "../change.ts";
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
  await confirmFounders(founders, {
    areOwn: async (shown) => {
      const answer = await ask(shown);
      if (answer !== null) return answer;
      throw new Refusal("CANCELLED", "nothing was created, because the question was not answered");
    },
    end: async (request) => (await change("endFounding", request)).result,
    refusal: (message, advice) => new Refusal("CONFIRMATION_NEEDED", message, advice),
  });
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
      <p>{foundersHeading}</p>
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
