// Forwards connections to a port of the lab host in which it runs: relay.ts PORT
// Its standard input is a listening socket. A socket stays in the network namespace in which it was created, so the
// connections come from outside the lab. The relay ends with its host.
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

const port = Number(process.argv[2]);

createServer({ allowHalfOpen: true }, (outside) => {
  const inside = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  // After an error, the pipeline closes both connections.
  pipeline(outside, inside, outside, () => undefined);
}).listen({ fd: 0 });
