import { shellWord } from "#ids/shell-word.ts";

/** Offers a shorter policy for a Time Machine share. The command asks for confirmation if it would delete snapshots. */
export function timeMachineAdvice(share: string, keep: string): { text: string; command: string } {
  return {
    text: `The Time Machine share ${share} keeps five weeks of snapshots, which hold space outside its quota. Time Machine has its own history, so a few daily snapshots are enough.`,
    command: `microceph snapshot policy set ${shellWord(share)} --keep ${keep}`,
  };
}
