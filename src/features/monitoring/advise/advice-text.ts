import { bytes } from "#cli/render/words.ts";
import { counted } from "#ids/counted.ts";
import type { Advice, ClassSpace } from "./contract.ts";

/** The terminal and the web page show the same sentence. */
export function spaceSentence({
  class: name,
  disks,
  hosts,
  raw_bytes,
  copies,
  replicated_bytes,
  erasure,
}: ClassSpace): string {
  const coded =
    erasure === null
      ? ""
      : `, or ${bytes(erasure.bytes, " ")} if all data has erasure coding ${erasure.profile}`;
  return `${name}: ${counted(disks, "disk")} in ${counted(hosts, "host")} with ${bytes(raw_bytes, " ")} can store about ${bytes(replicated_bytes, " ")} with ${counted(copies, "copy", "copies")}${coded}.`;
}

export function adviceText({ space, recommendations }: Advice): string {
  const paragraphs = [
    ...(space.length === 0 ? [] : [space.map(spaceSentence)]),
    ...recommendations.map(({ text, commands }) => [text, ...commands.map((command) => `  ${command}`)]),
  ];
  return paragraphs.map((lines) => `${lines.join("\n")}\n`).join("\n");
}
