import { type Condition, lineOf } from "./condition.ts";
import { buttonOf, type Remedy, type View } from "./remedies.ts";
import { type Reader, sentence, type Text } from "./text.ts";

type ReportedSubject = Partial<Record<"node" | "member" | "service" | "daemon", string | undefined>>;

/** A condition as the API reports it. `snap` is undefined outside of a snap. */
export function conditionReport(
  condition: Condition,
  snap: string | undefined,
): Pick<Condition, "code" | "severity" | "text" | "logLines"> & { readonly subject?: ReportedSubject } {
  const { code, severity, subject, logLines } = condition;
  const { member, address: _, ...part } = subject;
  return {
    code,
    severity,
    text: lineOf(condition, { view: "terminal", snap }),
    ...(logLines && { logLines }),
    ...(Object.keys(subject).length > 0 && {
      subject: { ...(member && { node: member.name, member: member.id }), ...part },
    }),
  };
}

export type Button = Remedy & {
  readonly label: string;
  readonly view?: View;
  readonly isRecommended: boolean;
};

/** Advice as the page shows it. Advice from a member with a later version may name a remedy that is unknown here. */
export interface PageAdvice<Known = Button> {
  readonly text: string;
  readonly command: string | null;
  readonly buttons: readonly Known[];
}

/** The recommended button comes first, and no label appears twice. */
export function pageAdvice(advice: Text, reader: Omit<Reader, "view"> = {}): PageAdvice {
  const { text, command, remedies } = sentence(advice, { ...reader, view: "page" });
  const buttons = remedies
    .toSorted((a, b) => Number(b.isRecommended) - Number(a.isRecommended))
    .flatMap(({ remedy, isRecommended }): Button[] => {
      const button = buttonOf(remedy);
      return button === null ? [] : [{ ...remedy, ...button, isRecommended }];
    });
  return {
    text,
    command,
    buttons: buttons.filter((button) => button === buttons.find(({ label }) => label === button.label)),
  };
}
