/** One reason why a request is invalid. An error with the code USAGE lists these in `data.invalid`. */
export interface InvalidField {
  /** `body`, `query` or `params`. */
  readonly place: string;
  /** The keys and indexes that lead to the value. Empty if the request as a whole is invalid. */
  readonly path: readonly string[];
  readonly problem: string;
}

export function invalidFieldsOf(
  data: Readonly<Record<string, unknown>> | undefined,
): readonly InvalidField[] {
  return Array.isArray(data?.invalid) ? data.invalid : [];
}

/** Describes the invalid fields of an error, each introduced as `introduce` says. Undefined if the error lists none. */
export function describeInvalid(
  data: Readonly<Record<string, unknown>> | undefined,
  introduce: (field: InvalidField) => string,
): string | undefined {
  const fields = invalidFieldsOf(data);
  return fields.length > 0
    ? fields.map((field) => `${introduce(field)}${field.problem}`).join("; ")
    : undefined;
}
