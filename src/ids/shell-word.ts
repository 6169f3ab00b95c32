/** Quotes a text as one shell argument, so that a printed command stays safe to paste if it contains a foreign name. */
export function shellWord(text: string): string {
  return /^[\w@%+:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
