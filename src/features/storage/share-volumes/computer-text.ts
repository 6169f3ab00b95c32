/** A client chooses its own name, so its address is always shown too. */
export function computerText({
  computer,
  address,
}: {
  readonly computer: string;
  readonly address: string;
}): string {
  return computer === "" || computer === address ? address : `${computer} (${address})`;
}
