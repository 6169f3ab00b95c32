import type { Outcome } from "#control/engine/controller.ts";
import { HostTurn, type TurnPorts } from "#features/lifecycle/rollouts/turn.ts";

export type TurnHost = Pick<TurnPorts, "hostState" | "startDownload" | "sendTask" | "pause"> &
  Partial<Pick<TurnPorts, "requestPermit" | "releasePermit">>;
export type SystemTurn = Outcome & { readonly hasMoved: boolean };

/** Runs the turn `system-updates` on the host n1 of a healthy cluster, and notes whether its services have moved. */
export async function runSystemTurn(id: string, host: TurnHost): Promise<SystemTurn> {
  let hasMoved = false;
  let isHanded = false;
  const beginBy = new Date(Date.now() + 90_000).toISOString();
  const step = { action: "system-updates", peer: "n1", name: "n1" } as const;
  const ports: TurnPorts = {
    requestPermit: async () => [],
    releasePermit: async () => undefined,
    ...host,
    now: Date.now,
    report: () => undefined,
    isStopped: () => false,
    stopRollout: async () => undefined,
    isHanded: () => isHanded,
    isHostRemoved: () => false,
    competitors: async () => [],
    whyNotWhole: async () => [],
    yieldLease: () => false,
    outageSince: () => null,
    beginOutage: async () => {
      hasMoved = true;
    },
    endOutage: async () => undefined,
    watchPauses: () => ({ stop: async () => 0 }),
    sendTask: () => {
      isHanded = true;
      return host.sendTask();
    },
    withdraw: async (reason) => ({ state: "abandoned", reason, cancelAcknowledged: false }),
  };
  const turn = { ...step, rollout: "r", index: 0, build: null, wasWhole: true, beginBy };
  return { ...(await new HostTurn(id, turn, ports).run()), hasMoved };
}
