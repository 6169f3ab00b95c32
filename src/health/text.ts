import { buttonOf, commandOf, type Remedy, type RemedyCall, remedy } from "./remedies.ts";

/** Wording that has not been rendered yet, so that a terminal and the web page can each show it in their own terms. */
export interface Text {
  readonly parts: readonly Part[];
}

/** `recommended` ends a piece of advice. `quoted` is part of a sentence. `unmentioned` is only a button. */
type Role = "recommended" | "quoted" | "unmentioned";

type Part =
  | { readonly prose: string }
  | { readonly verbatim: string }
  | { readonly terminal: Text; readonly page: Text }
  | { readonly remedy: Remedy; readonly role: Role }
  | { readonly isSelf: true };

/** Who reads a text, and where. */
export interface Reader {
  readonly view: "terminal" | "page";
  /** The name of the snap; undefined outside of a snap. */
  readonly snap?: string | undefined;
  /** The name that replaces `thisNode`, for a reader who may be on another node. */
  readonly self?: string | undefined;
}

export const terminal: Reader = { view: "terminal" };

/**
 * Writes a text. In the template, `{host|node}` gives a term for the terminal and a term for the page. Interpolated
 * strings, such as names and the errors of other programs, are never changed.
 */
export function say(prose: TemplateStringsArray, ...values: readonly (Text | string | number)[]): Text {
  return {
    parts: prose.flatMap((piece, at): Part[] => {
      const value = values[at] ?? "";
      return [{ prose: piece }, ...(typeof value === "object" ? value.parts : [{ verbatim: String(value) }])];
    }),
  };
}

/** A passage that the page words differently as a whole. */
export function worded(forTerminal: Text, forPage: Text): Text {
  return { parts: [{ terminal: forTerminal, page: forPage }] };
}

export function joined(texts: readonly Text[], separator = " "): Text {
  return { parts: texts.flatMap((one, at) => say`${at === 0 ? "" : separator}${one}`.parts) };
}

/** A passage that the page omits. */
export function inTerminal(text: Text): Text {
  return worded(text, say``);
}

const statusCommand = "`microceph status`";
/** The place that lists the incidents. A refusal may point there, but an incident's advice would repeat itself. */
export const overview = worded(say`${statusCommand}`, say`the overview`);
export const checkOverview = say`{run|check} ${overview}`;

export const thisNode: Text = { parts: [{ isSelf: true }] };

export function osdName(osd: number): Text {
  return say`{osd.|disk }${osd}`;
}

function naming(named: Remedy, role: Role): Text {
  return { parts: [{ remedy: named, role }] };
}

/** The page uses `withButton` if it has a button for the remedy. */
function unlessButton(named: Remedy, text: Text, withButton: Text): Text {
  return buttonOf(named) === null ? text : worded(text, withButton);
}

/** Ends a piece of advice with the recommended remedy: "run: COMMAND", or "choose “Button”". */
export function run(...call: RemedyCall): Text {
  const named = remedy(...call);
  const lead = unlessButton(named, say`run:`, say`choose ${naming(named, "quoted")}`);
  return say`${lead}${naming(named, "recommended")}`;
}

/** Appends the recommended remedy to advice that is complete without it: ": COMMAND", or only a button. */
export function recommend(...call: RemedyCall): Text {
  const named = remedy(...call);
  return say`${unlessButton(named, say`:`, say``)}${naming(named, "recommended")}`;
}

/** An alternative or a last resort, within a sentence: "run `COMMAND`", or "choose “Button”". */
export function mayRun(...call: RemedyCall): Text {
  const named = remedy(...call);
  return say`${unlessButton(named, say`run`, say`choose`)} ${naming(named, "quoted")}`;
}

/** The means to an end, within a sentence: " with `COMMAND`", or only a button. */
export function withCommand(...call: RemedyCall): Text {
  const named = remedy(...call);
  return unlessButton(named, say` with ${naming(named, "quoted")}`, naming(named, "unmentioned"));
}

/** A remedy that only shows something: "run `COMMAND` to see the shares", or "check the shares" with a button. */
export function toSee(what: string, ...call: RemedyCall): Text {
  return worded(say`${mayRun(...call)} to see ${what}`, say`check ${what}${withCommand(...call)}`);
}

/** A remedy as a noun: "`COMMAND`", or "“Button”". */
export function mention(...call: RemedyCall): Text {
  return naming(remedy(...call), "quoted");
}

export interface Rendered {
  /** Without the recommended command. */
  readonly text: string;
  /** The recommended command; null if there is none, or if the reader has a button for it. */
  readonly command: string | null;
  /** Every remedy that the text names for this reader. */
  readonly remedies: readonly { readonly remedy: Remedy; readonly isRecommended: boolean }[];
}

const alternatives = /\{([^{|}]*)\|([^{|}]*)\}/g;
/** These names keep their spelling at the start of a sentence. */
const lowercaseName = /^(?:etcd|microcephd|snapd|osd\.)/;
/** The API's limit for a text. */
const maxLength = 4096;

function render(text: Text, reader: Reader, isSentence: boolean): Rendered {
  const isPage = reader.view === "page";
  const remedies: Rendered["remedies"][number][] = [];
  let command: string | null = null;
  let written = "";
  const writeProse = (prose: string): void => {
    const isStart = ((isSentence && written === "") || written.endsWith(". ")) && !lowercaseName.test(prose);
    written += isStart ? prose.charAt(0).toUpperCase() + prose.slice(1) : prose;
  };
  const write = (part: Part): void => {
    if ("prose" in part) writeProse(part.prose.replace(alternatives, isPage ? "$2" : "$1"));
    else if ("verbatim" in part) written += part.verbatim;
    else if ("page" in part) part[reader.view].parts.forEach(write);
    else if ("remedy" in part) {
      const label = isPage ? buttonOf(part.remedy)?.label : undefined;
      const typed = commandOf(part.remedy, reader.snap);
      remedies.push({ remedy: part.remedy, isRecommended: part.role === "recommended" });
      if (part.role === "quoted") written += label === undefined ? `\`${typed}\`` : `“${label}”`;
      if (part.role === "recommended" && label === undefined) command = typed;
    } else if (reader.self === undefined) writeProse("this node");
    else written += reader.self;
  };
  text.parts.forEach(write);
  return { text: clipped(isSentence ? withFullStop(written) : written), command, remedies };
}

export function withFullStop(text: string): string {
  return /[.?!:]$/.test(text) ? text : `${text}.`;
}

export function clipped(text: string): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1).toWellFormed()}…`;
}

/** The text as it was written, followed by its recommended command. */
export function clause(text: Text, reader: Reader = terminal): string {
  const { text: written, command } = render(text, reader, false);
  return command === null ? written : clipped(`${written} ${command}`);
}

/** The text with a capital and a full stop, and its remedies apart from it. A name at the start keeps its spelling. */
export function sentence(text: Text, reader: Reader = terminal): Rendered {
  return render(text, reader, true);
}
