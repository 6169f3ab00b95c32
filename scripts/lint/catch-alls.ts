const constant = String.raw`(?:(?:undefined|null|true|false|-?\d+)\b|"[^"\n]*"|\[\]|\(?\{\}|new (?:Map|Set)\b[^(\n]*\(\))`;
const block = String.raw`\{\s*(?:(?://.*|.*\.throwIfAborted\(\);)\s+)*(?:\}|continue;|return(?:;| ${constant}))`;
const handler = String.raw`(?:async )?\([^()\n]*\)(?:: [^=\n]+)? =>\s*(?:${constant}|${block})`;
const catchAll = new RegExp(
  [
    String.raw`\.catch\(\s*${handler}`,
    String.raw`\bcatch (?:\([^()]*\) )?${block}`,
    // The second argument of `then`, on the same line or at the indentation of the first argument.
    String.raw`\.then\((?:[\w.]+, |\n( +)\S.*\n(?:\1[ })\]].*\n)*\1)${handler}`,
  ].join("|"),
  "g",
);

/**
 * Finds the handlers in formatted TypeScript that turn every error into a constant, and returns their line numbers. A
 * handler is accepted if a comment `// Any error: REASON` is inside it, or at most three lines above it.
 */
export function findCatchAlls(code: string): number[] {
  return [...code.matchAll(catchAll)].flatMap(({ 0: text, index }) => {
    const before = code.slice(0, index).split("\n");
    return [...before.slice(-4), text].some((line) => line.includes("// Any error: ")) ? [] : [before.length];
  });
}
