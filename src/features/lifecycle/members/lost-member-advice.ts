import { shellWord } from "#ids/shell-word.ts";

/** What to do about a member that will not return as it was. Taking it back comes first, because that keeps its disks. */
export function lostMemberAdvice(name: string): string {
  const node = shellWord(name);
  return `if only the system disk of ${name} has failed, reinstall the host without erasing its data disks, admit it, and run \`microceph cluster take-back ${node}\`; only if ${name} is permanently lost, run \`microceph cluster remove ${node} --dead\``;
}
