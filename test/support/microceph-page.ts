import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface PageRow {
  /** The commands, calls or files in its first cell. */
  readonly names: readonly string[];
  /** The JSON in its second. */
  readonly body: string | undefined;
  readonly absent: boolean;
}

/** The rows under a heading of docs/reference/microceph.md. */
export function microcephRows(heading: string): PageRow[] {
  const page = readFileSync(join(import.meta.dirname, "../../docs/reference/microceph.md"), "utf8");
  const section = page.split("\n## ").find((one) => one.startsWith(`${heading}\n`)) ?? "";
  const rows = [...section.matchAll(/^\| (`[^|]*)\|(.*)$/gm)].map(([, first = "", rest = ""]) => ({
    names: [...first.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => name),
    body: /^ `(\{[^`]*)`/.exec(rest)?.[1],
    absent: rest.includes("Not there"),
  }));
  if (rows.length === 0) throw new Error(`no rows under ${heading}`);
  return rows;
}
