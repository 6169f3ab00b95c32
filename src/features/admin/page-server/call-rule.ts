import type { Role } from "#features/admin/accounts/state.ts";

/** A request's fields as the browser sent them. The API validates them only later. */
type Unchecked<Field extends string> = { readonly [Name in Field]?: unknown };

interface Conditions<Field extends string> {
  /** Narrows the values that the API would accept from the control socket. */
  accepts?(input: Unchecked<Field>): boolean;
  /** The phrase that the user must type, or null if this request destroys nothing. */
  confirm?(input: Unchecked<Field>): string | null;
}

/** How a browser may use one route of the API. */
export interface CallRule<Field extends string = string> extends Conditions<Field> {
  /** An administrator may also use the routes of a viewer. */
  readonly role: Role;
  /** True if the history records who called the route. */
  readonly changes: boolean;
  /** A request with any other field is refused. */
  readonly fields: readonly Field[];
}

/** A route that changes nothing, and whose reply contains no secret. */
export function view<const Field extends string = never>(...fields: Field[]): CallRule<NoInfer<Field>> {
  return { role: "viewer", changes: false, fields };
}

/** A route that changes nothing, but whose reply contains a secret or the users' data. */
export function adminView<const Field extends string = never>(...fields: Field[]): CallRule<NoInfer<Field>> {
  return { role: "administrator", changes: false, fields };
}

export function change<const Field extends string = never>(
  fields: readonly Field[],
  conditions: Conditions<NoInfer<Field>> = {},
): CallRule<NoInfer<Field>> & { readonly changes: true } {
  return { role: "administrator", changes: true, fields, ...conditions };
}
