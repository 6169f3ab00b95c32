/** A number with its noun in the singular or plural: `1 disk`, `3 disks`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}
