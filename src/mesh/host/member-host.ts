import { identify } from "@libp2p/identify";
import type { PrivateKey } from "@libp2p/interface";
import { createLibp2p, type Libp2p } from "libp2p";
import type { Gossip } from "./gossip.ts";
import { libp2pLogger } from "./libp2p-logger.ts";
import { noiseWithoutExceptions } from "./noise-frames.ts";
import type { TcpListener } from "./tcp-listener.ts";
import { yamuxWithSafeWrites } from "./yamux.ts";

export interface MemberHostOptions {
  readonly privateKey: PrivateKey;
  readonly listener: TcpListener;
  readonly gossip: Gossip;
  /** Whether to reject a connection. Called during the Noise handshake, once the remote PeerId is proved. */
  readonly refuses: (remote: { toString(): string }, inbound: boolean) => boolean;
}

/** Creates a member's libp2p host with its components and limits, but does not start it. */
export async function createMemberHost({
  privateKey,
  listener,
  gossip,
  refuses,
}: MemberHostOptions): Promise<Libp2p> {
  const host = await createLibp2p({
    ...libp2pLogger(),
    start: false,
    privateKey,
    addresses: { listen: [] },
    transports: [listener.factory],
    connectionEncrypters: [noiseWithoutExceptions()],
    streamMuxers: [
      yamuxWithSafeWrites({
        maxInboundStreams: 2048,
        maxOutboundStreams: 2048,
        // While the reader of a stream is paused, the sender may still send a whole window of data.
        streamOptions: { maxStreamWindowSize: 1024 * 1024 },
      }),
    ],
    // The heartbeats in links.ts replace libp2p's connection monitor. Unlike the monitor, they do not close a healthy
    // connection when this process was paused or overloaded.
    connectionMonitor: { enabled: false },
    connectionManager: {
      maxConnections: 1000,
      inboundConnectionThreshold: 100,
      maxIncomingPendingConnections: 128,
      inboundUpgradeTimeout: 5000,
    },
    connectionGater: {
      denyInboundEncryptedConnection: (remote) => refuses(remote, true),
      denyOutboundEncryptedConnection: (remote) => refuses(remote, false),
    },
    services: { identify: identify(), pubsub: gossip.factory },
  });
  return host;
}
