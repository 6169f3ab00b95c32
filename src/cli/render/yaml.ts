import { escapeUnprintable } from "./sanitize.ts";

/** Any other text is quoted, because YAML parsers disagree about texts such as `=`, `1:30` and dates. */
const plainWords = /^[A-Za-z_/][A-Za-z0-9_./+-]*( [A-Za-z0-9_./+-]+)*$/;

/** The JSON form of some data as block-style YAML, which means the same in YAML 1.1 and 1.2. */
export async function yamlText(data: unknown): Promise<string> {
  // Loading the library at startup would slow down every command.
  const { Document, visit } = await import("yaml");
  const document = new Document(JSON.parse(JSON.stringify(data ?? null)), { compat: "yaml-1.1" });
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === "string" && !plainWords.test(node.value)) node.type = "QUOTE_DOUBLE";
    },
  });
  return escapeUnprintable(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }));
}
