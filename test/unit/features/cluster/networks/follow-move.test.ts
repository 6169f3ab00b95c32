import { expect, it, vi } from "vitest";
import { kinds } from "#control/decisions.ts";
import { addressChangeReconciler } from "#features/cluster/networks/address-change-reconciler.ts";
import { partialMember } from "#test/support/partial-member.ts";

const move = (id: string, publicNetwork: string, state: string) => ({
  id,
  kind: kinds.renumber,
  state,
  body: { publicNetwork, clusterNetwork: null, monitors: [{ name: "n1", peer: null, addresses: [] }] },
});

it("does not restore the networks of the previous move while the next move is open", async () => {
  const next = move("2", "10.2.0.0/24", "open");
  const cephNode = { access: {}, applyNetworks: vi.fn(), applyMove: async () => false };
  const member = partialMember({
    journal: { entries: () => [move("1", "10.1.0.0/24", "done"), next] },
    deps: { cephNode },
  });
  const [task] = addressChangeReconciler(member);
  const { signal } = new AbortController();
  await task?.run(signal);
  expect(cephNode.applyNetworks).not.toHaveBeenCalled();
  next.state = "done";
  await task?.run(signal);
  expect(cephNode.applyNetworks).toHaveBeenCalledExactlyOnceWith(
    expect.objectContaining({ publicNetwork: "10.2.0.0/24" }),
  );
});
