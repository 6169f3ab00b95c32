import type { Command } from "commander";
import { describeInvalid } from "#errors/invalid-fields.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";

/** API fields whose option or argument has a different name. */
const renamed: Readonly<Record<string, string>> = {
  forSeconds: "for",
  waldev: "wal-device",
  dbdev: "db-device",
  node: "target",
  of: "name",
  to: "mail",
  path: "spec",
  quota_bytes: "quota",
  read_only_users: "read-only",
  add_users: "user",
  add_read_only_users: "read-only",
  remove_users: "remove-user",
  denied_users: "deny",
  deny_users: "deny",
  inherit_users: "inherit",
};

/**
 * Rewrite a validation error of the API so that it names the option or argument that the user typed. Any other
 * error is returned unchanged.
 */
export function withOptionNames(error: unknown, command: Command): unknown {
  if (!isMicrocephError(error, "USAGE")) return error;
  const message = describeInvalid(error.data, ({ place, path: [field] }) =>
    field === undefined ? "" : `invalid value for ${typedName(command, place, field)}: `,
  );
  if (message === undefined) return error;
  return new MicrocephError("USAGE", message, { data: error.data, cause: error });
}

function typedName(command: Command, place: string, field: string): string {
  const positional = command.registeredArguments.map((argument) => `<${argument.name()}>`);
  const names = [...positional, ...command.options.flatMap(({ long }) => long ?? [])];
  for (const candidate of [field, renamed[field] ?? field]) {
    const found = names.find((name) => normalized(name) === normalized(candidate));
    if (found !== undefined) return found;
  }
  // A parameter in the URL path is the object that the command acts on.
  return (place === "params" && positional.length === 1 ? positional[0] : undefined) ?? field;
}

/** Makes `--cluster-id`, `cluster_id` and `clusterId` equal, and also `--target` and `targets`. */
function normalized(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]|s$/g, "");
}
