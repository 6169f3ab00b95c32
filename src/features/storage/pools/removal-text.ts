/** The result of the jobs of `pool remove` and `fs remove`. */
export interface Removal {
  /** The pools whose images `--force` has skipped. */
  readonly unchecked?: readonly string[];
}

export function removalText(subject: string, { unchecked }: Removal): string {
  const skipped = unchecked
    ? `Not all images in these pools could be checked: ${unchecked.join(", ")}.\n`
    : "";
  return `Removed ${subject}.\n${skipped}`;
}
