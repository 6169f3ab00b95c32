// The plan and the outcome of an import, for the command and for the web page.
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { ImportDifferences, ImportOutcome, ImportPlan, ImportRequest } from "./contract.ts";

export function privacyWarning({ readers = [] }: Pick<ImportPlan, "readers">): string {
  const names = readers.length === 0 ? "" : ` These users have access: ${readers.join(", ")}.`;
  return `Owners and permissions are not imported. Everybody who has access to the share can read all imported files, also those in folders that were private.${names}`;
}

/** The number of differences that only the report in the share lists. */
function unlisted(differences: ImportDifferences | undefined): number {
  if (differences === undefined) return 0;
  const { edited, unseen, in_use, kept_both, gone, moved, examples } = differences;
  return edited + unseen + in_use + kept_both + gone + moved - examples.length;
}

export function hasWork(plan: ImportPlan): boolean {
  const { changed, unknown, folders, renamed, missing, differences } = plan;
  const files = plan.new.files + changed.files + unknown.files + (differences?.moved ?? 0);
  return plan.is_unfinished === true || files + folders + renamed + missing + unlisted(differences) > 0;
}

/** Something that only the owner knows. The first answer is what the import assumes without asking. */
export interface Question {
  readonly text: string;
  readonly answers: readonly {
    readonly label: string;
    /** What the answer adds to the request. The plan must then be made again. */
    readonly choice?: Pick<ImportRequest, "continues" | "keep_folders">;
  }[];
}

function earlierQuestion({ earlier = [] }: ImportPlan): Question | undefined {
  if (earlier.length === 0) return undefined;
  return {
    text: "The share has files with the same names from another source. Does this import continue an earlier one?",
    answers: [
      { label: "No, this is another source. If two files differ, keep both." },
      ...earlier.map(({ id, origin, files, equal }) => ({
        label: `Yes, the import ${origin ?? "of an earlier version"}: ${equal} of ${counted(files, "file")} with the same name seem unchanged.`,
        choice: { continues: id },
      })),
    ],
  };
}

function vanishedQuestion({ vanished }: ImportPlan): Question | undefined {
  if (!vanished?.count) return undefined;
  const { count, examples } = vanished;
  return {
    text: `The source no longer has ${counted(count, "imported folder")}${count > examples.length ? ", such as" : ":"} ${examples.join(", ")}. Was a disk mounted there?`,
    answers: [
      { label: "No, these folders were deleted. Move their files aside." },
      { label: "Yes, or I am not sure. Keep these folders.", choice: { keep_folders: true } },
    ],
  };
}

/** In this order, because an answer can raise the next question. */
export const questions = [earlierQuestion, vanishedQuestion] as const;

export function differenceLines({ differences }: Pick<ImportPlan, "differences">): string[] {
  const lines = (differences?.examples ?? []).map(({ path, reason }) => `${path} (${reason})`);
  const more = unlisted(differences);
  return more > 0 ? [...lines, `and ${more} more, which the import's report lists`] : lines;
}

function applicable(sentences: readonly (readonly [count: number, sentence: string])[]): string[] {
  return sentences.flatMap(([count, sentence]) => (count > 0 ? sentence : []));
}

/** Says that the share has every file and how that was checked, or what the share lacks. `unread` counts files. */
function verdict(
  { missing, skipped, differences }: Pick<ImportOutcome, "missing" | "skipped" | "differences">,
  unread: number,
): string[] {
  const lack = `The share lacks ${counted(missing, "item")} of the source, so do not erase the source.`;
  // An earlier version has not checked the share's files.
  if (differences === undefined) return applicable([[missing, lack]]);
  const { edited, unseen, in_use, kept_both, gone } = differences;
  const subject = `Every ${missing + edited > 0 ? "other " : ""}file ${unseen > 0 ? "that the source shows" : "of the source"}`;
  const method =
    unread === 0
      ? "verified by checksum"
      : `but this run compared ${counted(unread, "file")} only by size and time (import the source again to compare the contents)`;
  return applicable([
    [missing, lack],
    [edited, `The share lacks the source's version of ${counted(edited, "file")} that changed in the share.`],
    [
      unseen,
      `The source does not show ${counted(unseen, "imported file")}, so check that all its disks are mounted and readable.`,
    ],
    [1, `${subject} is in the share, ${method}.`],
    [skipped, `That excludes ${counted(skipped, "skipped item")}, such as links or internal folders.`],
    [
      kept_both,
      `The import numbered ${counted(kept_both, "file")}, as in "name (2)", because it did not recognise the files with the original names as this source's; those may be older versions.`,
    ],
    [
      in_use,
      `${counted(in_use, "database")} may be in use at the source; if so, close the program and import again.`,
    ],
    [
      gone,
      `The share also keeps ${counted(gone, "file")} that the source no longer has (see --move-deleted).`,
    ],
  ]);
}

export function nothingToDoText(plan: ImportPlan): string {
  const { unchanged, skipped, examples } = plan;
  const [example] = examples;
  const omissions =
    example === undefined
      ? ""
      : ` It leaves out ${counted(skipped, "item")}, such as ${example.path} (${example.reason}).`;
  const summary = `The import has nothing to copy, and the share has ${counted(unchanged.files, "file")} from it.${omissions}`;
  return [summary, ...verdict({ ...plan, skipped: 0 }, unchanged.files)].join(" ");
}

/** One sentence for each kind of entry that the source has. */
export function planSentences(plan: ImportPlan): string[] {
  const amount = ({ files, bytes }: ImportPlan["new"]): string =>
    `${counted(files, "file")} (${formatBytes(bytes)})`;
  const moved = plan.differences?.moved ?? 0;
  return applicable([
    [Number(plan.is_unfinished), "Complete the last import from this source, which has not finished."],
    [plan.new.files, `Copy ${amount(plan.new)}.`],
    [
      plan.changed.files,
      `Replace the imported copies of ${amount(plan.changed)} that changed at the source. The replaced copies move to a separate folder. A copy that somebody has changed in the share is not replaced.`,
    ],
    [plan.unknown.files, `Compare ${amount(plan.unknown)} with the files of the same name in the share.`],
    [moved, `Move ${counted(moved, "imported item")} that the source no longer has to a separate folder.`],
    [unlisted(plan.differences), "Store a report that lists all differences."],
    [plan.folders, `Create ${counted(plan.folders, "folder")}.`],
    [plan.unchanged.files, `Keep ${amount(plan.unchanged)} from an earlier import.`],
    [plan.renamed, `Change ${counted(plan.renamed, "name")} that clients could not open or tell apart.`],
    [
      plan.skipped + plan.missing,
      `Leave out ${counted(plan.skipped + plan.missing, "item")}${plan.skipped + plan.missing > plan.examples.length ? ", such as" : ""}:`,
    ],
  ]);
}

/** `separator` precedes the verdict. The message of a failure is one line, which begins with the verdict. */
export function outcomeText(outcome: ImportOutcome, separator = " "): string {
  const { files, unchanged, compared = 0, missing, report, replaced } = outcome;
  const work = [
    `Imported ${counted(files, "file")}, and verified each by its checksum.`,
    ...(unchanged > 0 ? [`The share already had ${counted(unchanged, "file")}.`] : []),
    ...(replaced === null
      ? []
      : [`The folder "${replaced}" has the files that were replaced or moved aside.`]),
    ...(report === null
      ? []
      : [
          `The file "${report}" beside the imported files lists everything that still differs, or was renamed or left out.`,
        ]),
  ].join(" ");
  const result = verdict(outcome, unchanged - compared).join(" ");
  return missing > 0 ? `${result} ${work}` : `${work}${separator}${result}`.trimEnd();
}
