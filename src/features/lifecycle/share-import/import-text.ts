// The plan and the outcome of an import, for the command and for the web page.
import { formatBytes } from "../../../ids/byte-size.ts";
import { counted } from "../../../ids/counted.ts";
import type { ImportOutcome, ImportPlan } from "./contract.ts";

export const privacyWarning =
  "Owners and permissions are not imported. Everybody who has access to the share can read all imported files, also those in folders that were private.";

export function hasWork(plan: ImportPlan): boolean {
  return plan.new.files + plan.changed.files + plan.unknown.files + plan.folders + plan.missing > 0;
}

export function nothingToDoText({ unchanged, skipped, examples }: ImportPlan): string {
  const [example] = examples;
  const omissions =
    example === undefined
      ? ""
      : ` It leaves out ${counted(skipped, "item")}, such as ${example.path} (${example.reason}).`;
  return `The import has nothing to copy, and the share has ${counted(unchanged.files, "file")} from it.${omissions}`;
}

/** One sentence for each kind of entry that the source has. */
export function planSentences(plan: ImportPlan): string[] {
  const amount = ({ files, bytes }: ImportPlan["new"]): string =>
    `${counted(files, "file")} (${formatBytes(bytes)})`;
  const sentences: readonly (readonly [number, string])[] = [
    [plan.new.files, `Copy ${amount(plan.new)}.`],
    [
      plan.changed.files,
      `Replace the imported copies of ${amount(plan.changed)} that changed at the source. The replaced copies move to a separate folder. A copy that somebody has changed in the share is not replaced.`,
    ],
    [plan.unknown.files, `Compare ${amount(plan.unknown)} with the files of the same name in the share.`],
    [plan.folders, `Create ${counted(plan.folders, "folder")}.`],
    [plan.unchanged.files, `Keep ${amount(plan.unchanged)} from an earlier import.`],
    [plan.renamed, `Change ${counted(plan.renamed, "name")} that clients could not open or tell apart.`],
    [
      plan.skipped + plan.missing,
      `Leave out ${counted(plan.skipped + plan.missing, "item")}${plan.skipped + plan.missing > plan.examples.length ? ", such as" : ""}:`,
    ],
  ];
  return sentences.flatMap(([count, sentence]) => (count > 0 ? sentence : []));
}

export function outcomeText({ files, unchanged, missing, report, replaced }: ImportOutcome): string {
  return [
    ...(missing > 0
      ? [`The share lacks ${counted(missing, "item")} of the source, so do not erase the source.`]
      : []),
    `Imported ${counted(files, "file")}, and verified each by its checksum.`,
    ...(unchanged > 0 ? [`The share already had ${counted(unchanged, "file")}.`] : []),
    ...(replaced === null ? [] : [`The folder "${replaced}" has the files that were replaced.`]),
    ...(report === null
      ? []
      : [`The file "${report}" beside them lists everything that was renamed or left out.`]),
  ].join(" ");
}
