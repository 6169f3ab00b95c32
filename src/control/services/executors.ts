import type { CallOptions } from "#ceph/command/commands.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { outdatedReason } from "#health/stored-sentences.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { daemonBody, kinds } from "../decisions.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import { type Executors, withinLease } from "../engine/executor-deps.ts";
import { isFollowing } from "./follow-virtual-ip.ts";
import { unconfirmed } from "./placed-daemons.ts";
import type { KindRegistry } from "./registry.ts";
import { isMovable, isStillDesired, whileDesired } from "./still-desired.ts";

/** Errors that would recur if the deployment were retried on the same host. */
const permanentErrors = ["PORT_IN_USE", "MISSING_PROGRAM", "PATH_TOO_LONG", "ADDRESS_UNAVAILABLE"] as const;

type DaemonExecutor = (entry: Entry, signal: AbortSignal, call: CallOptions) => ReturnType<Executor>;

/** Deploys a daemon of any kind to a host, and removes it. */
export const daemonExecutors =
  (registry: KindRegistry): Executors =>
  (deps, { ceph, sendToAgent, withdraw }) => {
    /**
     * Whether the Ceph commands for this type of daemon are sent as urgent. They are urgent for a gateway that can run
     * on the holder of the virtual IP. Such a gateway has no second instance, so its clients are blocked while it moves
     * to another host.
     */
    const isAwaited = (type: string): boolean =>
      registry.services.some((kind) => kind.type === type && kind.followsVirtualIp !== undefined);

    /**
     * Whether a daemon must leave its failed host. A gateway that follows the virtual IP moves at once, and another one
     * after the grace period. A daemon that the operator has placed on that host waits for the host.
     */
    const mustMove = (type: string, host: PeerId): boolean =>
      deps.isUnreachable(host) &&
      (isFollowing(registry, type, deps.services()) ||
        (deps.members().some(({ peer, servicesLost }) => peer === host && servicesLost) &&
          isMovable(registry, type, host, deps.services())));

    /** Whether a gateway follows the virtual IP, and the address has moved from this host to another. */
    const isLeftBehind = (type: string, host: PeerId | null): boolean => {
      const holders = deps.members().filter(({ alive, virtualIps = [] }) => alive && virtualIps.length > 0);
      return (
        holders.length > 0 &&
        holders.every(({ peer }) => peer !== host) &&
        isFollowing(registry, type, deps.services())
      );
    };

    /** Gives an executor the options for its Ceph commands. */
    const withCall =
      (execute: DaemonExecutor): Executor =>
      async (entry, signal) => {
        const urgent = isAwaited(daemonBody.parse(entry.body).type);
        return execute(entry, signal, { ...withinLease(deps.callMs, signal), urgent });
      };

    const deploy: DaemonExecutor = async (entry, signal, call) => {
      const body = daemonBody.parse(entry.body);
      const kind = registry.daemon(body.type);
      // If the desired state no longer includes this deployment, the decision is withdrawn even while its task hangs.
      // Otherwise the decision would block the next decision about the same daemon.
      const isDesired = (): boolean => isStillDesired(registry, body, entry.agent, deps.services());
      // If the host fails during the deployment, the decision is closed as done, with the result `unconfirmed`. It is
      // not withdrawn, because a withdrawal needs the failed host's acknowledgement, and the daemon could not be removed
      // until that arrived.
      const isHostLost = (): boolean => entry.agent !== null && mustMove(body.type, entry.agent);
      const hostLost = done(`${body.handle} failed while ${body.type} was being started there`, unconfirmed);
      if (isHostLost()) return hostLost;
      if (!isDesired()) return withdraw(entry, outdatedReason, signal);
      const prepared = (await kind.prepare?.(kind.config.parse(body), ceph(), call)) ?? {};
      if (prepared.abandon !== undefined) return withdraw(entry, prepared.abandon, signal);
      const entity = kind.cephx?.entity(body);
      const key =
        kind.cephx && entity ? await ceph().authGetOrCreate(entity, kind.cephx.capabilities, call) : "";
      try {
        const payload = { access: await deps.access(signal), key, ...prepared.secrets };
        const shouldContinue = (): boolean => isDesired() && !isHostLost();
        const reply = await whileDesired(
          shouldContinue,
          (until) => sendToAgent(entry, payload, until),
          signal,
        );
        if (reply === null && isHostLost()) return hostLost;
        if (reply === null) return withdraw(entry, outdatedReason, signal);
      } catch (error) {
        if (!signal.aborted && !isDesired()) return withdraw(entry, outdatedReason, signal);
        if (!permanentErrors.some((code) => isMicrocephError(error, code))) {
          // A host with a full disk can neither start the gateway nor record a withdrawal.
          if (!signal.aborted && isLeftBehind(body.type, entry.agent)) return hostLost;
          throw error;
        }
        // Retrying on this host would fail again, so withdraw the decision. The job that requested the daemon shows the
        // error to the operator, and the planner may choose another host.
        return withdraw(entry, messageOf(error), signal);
      }
      return done(because(`${body.type}.${body.handle} runs`, entry));
    };

    /** The host stops its daemon when it learns that this decision is done. */
    const remove: DaemonExecutor = async (entry, _signal, call) => {
      const body = daemonBody.parse(entry.body);
      const kind = registry.daemon(body.type);
      await kind.beforeRemoval?.(body.handle, ceph(), call);
      // If the host is offline and returns later, its daemon has no valid key and cannot run alongside its successor.
      const entity = kind.cephx?.entity(body);
      if (entity) await ceph().authRemove(entity, call);
      return done(because(`removed ${body.type}.${body.handle}`, entry));
    };

    return { [kinds.daemon]: withCall(deploy), [kinds.daemonOut]: withCall(remove) };
  };
