import { shellWord } from "#ids/shell-word.ts";

interface Client {
  readonly name: string;
  readonly kind: string;
  readonly addresses: readonly string[];
}

/** From this number of members on, the cluster runs several monitors, although they may still be starting. */
const membersWithMonitors = 3;

/** The clients that were set up with the address of a single monitor, in a cluster that has grown beyond that. */
export function outdatedClients<Listed extends Client>(
  clients: readonly Listed[],
  members: number,
): Listed[] {
  return clients.filter(({ addresses }) => members >= membersWithMonitors && addresses.length === 1);
}

export function outdatedClientText({ name, kind, addresses }: Client): string {
  return `The client ${name} knows only the monitor at ${addresses.join()}, and cannot connect while that host is down. Run \`microceph connect ${kind} ${shellWord(name)}\`, and paste the output on the client.`;
}
