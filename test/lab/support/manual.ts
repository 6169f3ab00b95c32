// Types what the manual's pages show, as their reader would: the whole of a page, in its order.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** How a line is typed where a reader would put his own names, addresses and disks. */
export interface Typed {
  /** The hosts; where the page names none, the first of the lab. */
  readonly on?: readonly string[];
  /** What is typed instead. */
  readonly as?: string | (() => Promise<string>);
  /** What the page's text has the reader do before. */
  readonly first?: () => Promise<unknown>;
  /** Why it is not typed, and which test does what it says. */
  readonly left?: string;
  /** How it ends; default 0. */
  readonly code?: number;
}

interface ShownLine {
  /** `east` of `east$ microceph …`; empty where the page names no host. */
  readonly host: string;
  readonly text: string;
}

/** One page, or several that are typed in this order. The paths are relative to docs/. */
export type Pages = string | readonly string[];

const pages = resolve(import.meta.dirname, "../../../docs");

/**
 * The command lines in the page's blocks of shell, without comments; long ones are whole again.
 * @param heading only those between this heading and the next
 */
export function shownLines(page: Pages, heading?: string): ShownLine[] {
  if (typeof page !== "string") return page.flatMap((one) => shownLines(one, heading));
  const whole = readFileSync(resolve(pages, page), "utf8");
  const text =
    heading === undefined ? whole : whole.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`));
  if (text === undefined) throw new Error(`${page} has no heading "${heading}"`);
  return [...text.matchAll(/^ *```sh\n([\s\S]*?)^ *```$/gm)]
    .flatMap(([, block = ""]) => block.replaceAll(/\\\n\s*/g, "").split("\n"))
    .map((line) => line.replace(/(^|\s)#.*$/, "").trim())
    .filter((line) => line !== "")
    .map((line) => {
      const [, host = "", text = ""] = /^(?:(\w+)\$ )?(.*)$/.exec(line) ?? [];
      return { host, text };
    });
}

/**
 * Type these lines one after the other. @param typed by the line as it is shown; one that is not shown counts as a fault
 * @returns what went otherwise than the page says, for all lines
 */
export async function typeLines(
  lab: Pick<Lab, "exec">,
  lines: readonly ShownLine[],
  typed: Readonly<Record<string, Typed>>,
  hosts: Readonly<Record<string, readonly string[]>> = { "": ["n1"] },
): Promise<string[]> {
  const shown = new Set(lines.map(({ text }) => text));
  const faults = Object.keys(typed).flatMap((line) => (shown.has(line) ? [] : [`no longer shown: ${line}`]));
  for (const { host, text } of lines) {
    const { on, as, first, left, code = 0 } = typed[text] ?? {};
    if (left !== undefined) continue;
    try {
      await first?.();
      const line = typeof as === "function" ? await as() : (as ?? text);
      for (const node of on ?? hosts[host] ?? []) {
        const { exitCode, stdout, stderr } = await lab.exec(node, ["sh", "-c", line], minutes(5));
        if (exitCode !== code) faults.push(`${node}$ ${line}\n  ended with ${exitCode}: ${stdout}${stderr}`);
      }
    } catch (error) {
      faults.push(`${text}\n  ${String(error).slice(0, 2000)}`);
    }
  }
  return faults;
}
