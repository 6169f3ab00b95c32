import { Duplex } from "node:stream";

/** As much of a status as its summary reads. */
const metadata = {
  cluster: {},
  lease: {},
  health: { status: "HEALTH_OK", checks: [] },
  conditions: [],
  members: ["n1", "n2"].map((name) => ({ name, addresses: [], services: ["mon"], presence: "alive" })),
  disks: [{ location: "n1" }],
};

/** In place of `connect` of node:net: answers with a status, the same way each time and without a socket. */
export function connect(): Duplex {
  const content = JSON.stringify({ type: "sync", metadata });
  return new Duplex({
    read: () => undefined,
    write() {
      this.push(`HTTP/1.1 200 OK\r\ncontent-length: ${content.length}\r\n\r\n${content}`);
    },
  });
}
