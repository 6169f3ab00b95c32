import type { Peer, PeerId, PeerStore } from "@libp2p/interface";

/**
 * For each new stream, libp2p records the protocol in the peer store, which takes a lock, decodes the peer's record and
 * sets timers. Nothing reads our own protocols from that store, so this patch records them only once per connection.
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
