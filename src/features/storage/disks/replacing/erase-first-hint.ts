/** The hint of every refusal to add the new disk first. A dry run's reply has no hint, so the command adds it. */
export function eraseFirstHint(osd: number): string {
  return `To erase osd.${osd} first, use --erase-first. Its data then has one copy fewer until Ceph has rebuilt it on the new disk.`;
}
