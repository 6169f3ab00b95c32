import { createContext, type FunctionComponent, type VNode } from "preact";
import { useContext } from "preact/hooks";
import type { PlainAdvice } from "#api/contract/shape.ts";
import type { Refusal } from "../model/refusal.ts";
import { labelled } from "../model/words.ts";
import { Details, Prose } from "./layout.tsx";

/** The shell provides the buttons, because they open the dialogs of the views. */
export const RemedyButtonContext = createContext<
  FunctionComponent<{ readonly button: PlainAdvice["buttons"][number] }>
>(() => null);

/** What has failed, and what to do about it. */
export function RefusalText({
  refusal,
  label,
}: {
  readonly refusal: Refusal;
  readonly label: string;
}): VNode {
  const { headline, message, advice, terminalHint, code } = refusal;
  const RemedyButton = useContext(RemedyButtonContext);
  return (
    <div class="refusal">
      <div>
        <Prose text={labelled(label, headline)} /> <Prose text={advice?.text ?? ""} />{" "}
        {advice?.command && <code>{advice.command}</code>} {code !== "USAGE" && <small>{code}</small>}
      </div>
      {message !== headline && <samp>{message}</samp>}
      {advice !== undefined && advice.buttons.length > 0 && (
        <div class="row">
          {advice.buttons.map((button) => (
            <RemedyButton key={button.label} button={button} />
          ))}
        </div>
      )}
      {terminalHint !== undefined && (
        <Details summary="Advice for the command line">
          <p>
            <Prose text={terminalHint} />
          </p>
        </Details>
      )}
    </div>
  );
}
