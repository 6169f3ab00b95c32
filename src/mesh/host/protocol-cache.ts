import type { Peer, PeerId, PeerStore } from "@libp2p/interface";

/**
 * Patches libp2p's peer store, so that it records each of our protocols only once per connection. Unpatched, libp2p
 * records the protocol for every new stream, and each time takes a lock, decodes the peer's data and sets timers.
 * Skipping that is safe, because nothing reads our protocols from the peer store.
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
