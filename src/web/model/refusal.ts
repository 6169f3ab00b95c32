import type { PlainAdvice } from "#api/contract/shape.ts";
import { type InvalidField, invalidFieldsOf } from "#errors/invalid-fields.ts";
import type { ErrorData, ReportedError } from "#errors/microceph-error.ts";
import { pageAdvice } from "#health/report.ts";
import type { Text } from "#health/text.ts";
import { codeAdvice, foreignOutputHeadlines } from "./code-advice.ts";

interface Explanation {
  readonly advice?: PlainAdvice | undefined;
  readonly headline?: string | undefined;
  readonly terminalHint?: string;
}

/** An error from the daemon, or a mistake in a form. The code NO_ANSWER means that no response arrived. */
export class Refusal extends Error {
  readonly code: string;
  readonly data: ErrorData;
  /** What has failed. It differs from the message if that quotes a program or names the fields of a request. */
  readonly headline: string;
  /** What to do next. */
  readonly advice: PlainAdvice | undefined;
  /** Further advice, which helps only in a terminal. */
  readonly terminalHint: string | undefined;

  constructor(
    code: string,
    message: string,
    hint: string | Text = "",
    data: ErrorData = {},
    explanation: Explanation = {},
  ) {
    super(message);
    this.code = code;
    this.data = data;
    this.headline = explanation.headline ?? message;
    this.advice = explanation.advice ?? adviceOf(hint);
    this.terminalHint = explanation.terminalHint;
  }

  static of(error: unknown): Refusal {
    return error instanceof Refusal ? error : Refusal.reported({ code: "INTERNAL", message: String(error) });
  }

  /** A wrong value in the form's field with this name. */
  static at(field: string, problem: string): Refusal {
    return new Refusal("USAGE", problem, "", { field });
  }

  /** The error of a reply, a plan or a job. Only a reply has the code's `remedy`, which is worded for a terminal. */
  static reported(error: ReportedError & { readonly remedy?: string }): Refusal {
    const { code = "INTERNAL", message, data, hint } = error;
    const [invalid] = invalidFieldsOf(data);
    if (invalid?.path.length === 0) return new Refusal(code, invalid.problem);
    // An error with its own hint also states its cause in the message.
    const headline = invalid
      ? "a value is not valid"
      : hint === undefined
        ? foreignOutputHeadlines[code]
        : undefined;
    return new Refusal(code, message, "", data, { ...adviceFor(error), headline });
  }

  /** The refusal of each wrong value, with the path of its field in the request. */
  get byField(): readonly { readonly path: InvalidField["path"]; readonly refusal: Refusal }[] {
    const { field } = this.data;
    if (typeof field === "string") return [{ path: field.split("."), refusal: this }];
    return invalidFieldsOf(this.data).map(({ path, problem }) => ({
      path,
      refusal: new Refusal(this.code, problem),
    }));
  }
}

function adviceOf(hint: string | Text): PlainAdvice | undefined {
  if (typeof hint !== "string") return pageAdvice(hint);
  return hint === "" ? undefined : { text: hint, command: null, buttons: [] };
}

/**
 * Chooses among an error's advice for a terminal and the page's advice for its code. The page shows a command only if
 * it knows nothing better, and never shows the option of a command that nobody has typed.
 */
function adviceFor({
  code = "",
  hint,
  advice,
  remedy,
}: ReportedError & { readonly remedy?: string }): Explanation {
  if (advice !== undefined) return { advice };
  const general = codeAdvice[code];
  const text = hint ?? (general === undefined ? remedy : undefined);
  if (text === undefined) return { advice: adviceOf(general ?? "") };
  const namesOption = /(?:^|[\s(`])--[a-z]/.test(text.replace(/`[^`-][^`]*`/g, ""));
  const isForTerminal = namesOption || (general !== undefined && text.includes("`microceph "));
  return isForTerminal ? { advice: adviceOf(general ?? ""), terminalHint: text } : { advice: adviceOf(text) };
}
