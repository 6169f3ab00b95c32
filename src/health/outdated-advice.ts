/** What to do about members that are refused for their version. A rollout cannot reach them. */
export function updateByHand(names: string): string {
  return `Upgrade MicroCeph Mesh on ${names} by hand, for example with \`apt-get install ./FILE.deb\`.`;
}
