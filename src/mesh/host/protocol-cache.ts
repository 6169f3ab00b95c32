import type { Peer, PeerId, PeerStore } from "@libp2p/interface";

/**
 * Patches libp2p's peer store to save CPU time. For every new stream, libp2p records in the store that the peer
 * supports the stream's protocol. Each such write takes a lock, decodes the peer's data and sets timers. With the
 * patch, each `/microceph/` protocol is recorded only once per connection. That is safe, because nothing reads these
 * protocols from the peer store.
 */
export function recordProtocolsOnce(store: Pick<PeerStore, "merge">): void {
  const merge = store.merge.bind(store);
  // Each connection has its own PeerId object, so this cache is per connection.
  const recorded = new WeakMap<PeerId, Peer>();
  store.merge = async (id, data, options) => {
    const known = recorded.get(id);
    const isRecorded = (name: string): boolean =>
      name.startsWith("/microceph/") && known?.protocols.includes(name) === true;
    if (known !== undefined && Object.keys(data).length === 1 && data.protocols?.every(isRecorded))
      return known;
    const peer = await merge(id, data, options);
    recorded.set(id, peer);
    return peer;
  };
}
