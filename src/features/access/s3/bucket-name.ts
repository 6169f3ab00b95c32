/** S3's rules for the name of a new bucket. */
export const bucketName = {
  pattern: /^(?!.*(?:\.[.-]|-\.))(?!(?:\d+\.){3}\d+$)[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/,
  rule: "a bucket name must have 3 to 63 lowercase letters, digits, dots and hyphens, like a host name",
} as const;

/** The name that selects a bucket in commands. Each tenant may have a bucket with the same plain name. */
export function qualifiedName({
  name,
  tenant,
}: {
  readonly name: string;
  readonly tenant?: string | undefined;
}): string {
  return tenant === undefined ? name : `${tenant}/${name}`;
}
