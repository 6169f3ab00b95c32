import { generateKeyPair } from "@libp2p/crypto/keys";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { createLibp2p } from "libp2p";
import { expect, it, vi } from "vitest";
import { recordProtocolsOnce } from "../../../../src/mesh/host/protocol-cache.ts";

it.each([
  ["a protocol of ours", { protocols: ["/microceph/rpc/1"] }, 1],
  ["another's protocol", { protocols: ["/meshsub/1.2.0"] }, 3],
  ["more than protocols", { protocols: ["/microceph/rpc/1"], tags: { near: { value: 1 } } }, 3],
])("three notes of %s", async (_what, data, writes) => {
  const { peerStore } = await createLibp2p({ start: false });
  const merge = vi.spyOn(peerStore, "merge");
  recordProtocolsOnce(peerStore);
  const peer = peerIdFromPrivateKey(await generateKeyPair("Ed25519"));
  for (let note = 0; note < 3; note += 1) await peerStore.merge(peer, data);
  expect(merge).toHaveBeenCalledTimes(writes);
  expect((await peerStore.get(peer)).protocols).toEqual(data.protocols);
});
