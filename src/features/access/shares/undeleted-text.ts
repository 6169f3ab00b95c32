/** For the terminal and the page. */
export function undeletedText(restored: { readonly name: string; readonly restored_to: string }): string {
  return `Restored ${JSON.stringify(restored.restored_to)} in the share ${restored.name}.`;
}
