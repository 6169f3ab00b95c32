/** The result of the jobs of `pool remove` and `fs remove`. */
export interface Removal {
  /** The pools whose images `--force` has skipped. */
  readonly unchecked?: readonly string[];
  /** The removed images that clients had mapped or open. */
  readonly open?: readonly string[];
}

export function removalText(subject: string, { unchecked, open }: Removal): string {
  const skipped = unchecked
    ? `Not all images in these pools could be checked: ${unchecked.join(", ")}.\n`
    : "";
  const used = open ? `Clients still had these images mapped or open: ${open.join(", ")}.\n` : "";
  return `Removed ${subject}.\n${skipped}${used}`;
}
