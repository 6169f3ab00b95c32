import { InvalidArgumentError } from "commander";
import { MicrocephError } from "#errors/microceph-error.ts";
import { byteSize } from "#ids/byte-size.ts";

/** Of an option that may be given again, or with a list of names: typed with commas, or from a file or a spreadsheet. */
export function collect(value: string, before: readonly string[]): string[] {
  const names = value.split(/[,;\t\r\n]/).flatMap((name) => name.trim().replace(/^"(.+)"$/, "$1") || []);
  // A list of blanks goes on to be refused: no name at all may mean everybody.
  return [...before, ...(names.length === 0 && value !== "" ? [value] : names)];
}

/** Of an option that is a word, as MicroCeph reads it. Throws USAGE. */
export function truth(text: string): boolean {
  if (/^(?:true|1|t)$/i.test(text)) return true;
  if (/^(?:false|0|f)$/i.test(text)) return false;
  throw new MicrocephError("USAGE", `"${text.slice(0, 40)}" is neither true nor false`);
}

/** Confirms an operation that can destroy data. Ceph's own commands use the same flag. */
export const confirmOption = "--yes-i-really-mean-it";

/** For an option that destroys data, where the API has no separate confirmation. Throws DATA_LOSS_UNCONFIRMED. */
export function requireConfirmation(isConfirmed: boolean | undefined, consequence: string): void {
  if (isConfirmed) return;
  throw new MicrocephError("DATA_LOSS_UNCONFIRMED", consequence, {
    hint: `Nothing was changed. To go ahead, run the command again with ${confirmOption}.`,
  });
}

export const watchOption = ["--watch", "refresh every two seconds until you press Ctrl-C"] as const;

/** Beside `--format json`, which has more fields, where MicroCeph's clients read its own. */
export const jsonOption = ["--json", "print JSON with the same fields as Canonical's MicroCeph"] as const;

export function numberFromOne(text: string): number {
  if (!/^\d{1,6}$/.test(text) || Number(text) < 1)
    throw new InvalidArgumentError("It must be a whole number of at least 1.");
  return Number(text);
}

/** 0 is MicroCeph's word for the default. */
export function portNumber(text: string): number {
  const port = /^(?:0|[1-9][0-9]{0,4})$/.test(text) ? Number(text) : Number.NaN;
  if (port <= 65_535) return port;
  throw new MicrocephError("USAGE", `--port takes a number up to 65535, not "${text.slice(0, 40)}"`);
}

export const nodeHelp = "node name, or at least the first six characters of the node's ID (PeerId)";

/** For every command that replaces or removes a key that clients may be using. */
export const disconnectOption = [
  "--disconnect-clients",
  "continue even if connected clients use an affected key; those clients are disconnected",
] as const;

/** A number without a unit means MiB, as it does for `rbd`. */
export function imageSize(text: string): number {
  const bytes = byteSize(text, "m");
  if (bytes === undefined) throw new InvalidArgumentError("expected a size such as 50GiB");
  return bytes;
}
