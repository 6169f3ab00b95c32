import type { Peer, PeerId, PeerStore } from "@libp2p/interface";

/**
 * For each new stream libp2p notes its protocol in the peer store, which takes a lock, decodes the peer's record and
 * sets timers. For our own protocols, which nobody looks up there, once for each connection is enough.
 */
export function recordProtocolsOnce(store: Pick<PeerStore, "merge">): void {
  const merge = store.merge.bind(store);
  // Each connection has a PeerId object of its own.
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
