// A libp2p host with the transports of ours and nothing else; it says when it listens, and waits.
// Each second it sends a byte to each host whose address it was given, and gets one back: the least that notices a failure.
import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { yamux } from "@libp2p/yamux";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p } from "libp2p";

const host = await createLibp2p({
  addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
  transports: [tcp()],
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
});
await host.handle("/echo", (stream) => stream.addEventListener("message", ({ data }) => stream.send(data)));
for (const address of process.argv.slice(2)) {
  const stream = await host.dialProtocol(multiaddr(address), "/echo");
  stream.addEventListener("message", () => undefined);
  setInterval(() => stream.send(Uint8Array.of(1)), 1_000);
}
console.log(host.getMultiaddrs().join());
