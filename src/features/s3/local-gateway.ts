import { type DaemonDeps, unitName } from "../../ceph/daemons/deps.ts";
import type { CertificatePair } from "../../control/decisions.ts";
import { assertPortFreeOn } from "../../control/services/free-port-of.ts";
import { settingsOf } from "../../control/services/placed-daemons.ts";
import { PlacedHere, type PlacedMemory } from "../../control/services/placed-here.ts";
import { ingressPorts } from "../../control/services/placed-spec.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handle } from "../../ids/ids.ts";
import type { DecisionNumber } from "../../state/journal/types.ts";
import { ingressSettings } from "../ingress/daemons.ts";
import {
  forgetOtherCertificates,
  type GatewaySettings,
  type KeptGateway,
  keepRgwSettings,
  loopback,
  portsOf,
  prepareRgw,
  removeRgw,
  rgwSettings,
  runsRgw,
  startRgw,
  waitRgwServing,
} from "./radosgw.ts";

/** The first gateway of a cluster makes its pools before it listens; on a slow machine that takes its time. */
const servingMs = 120_000;

export interface GatewayDeps extends DaemonDeps {
  readonly memory: PlacedMemory;
  /** Of this host, where clients and the ingress reach the gateway; null while it has none. */
  readonly ownAddress: () => string | null;
}

/**
 * This node's S3 gateway. It listens at all addresses, and beside an ingress that has the same port at its host's own
 * alone: no journal says so, since each host knows it.
 */
export class NodeGateway {
  readonly #handle: Handle;
  readonly #deps: GatewayDeps;
  readonly #here: PlacedHere;

  constructor(handle: Handle, deps: GatewayDeps) {
    this.#handle = handle;
    this.#deps = deps;
    this.#here = new PlacedHere(deps.memory, "ceph/rgw-decision");
  }

  /**
   * Make it serve at this port. Throws PORT_IN_USE and ADDRESS_UNAVAILABLE before anything is changed,
   * DEADLINE_EXCEEDED.
   */
  place(order: {
    readonly key: string;
    readonly settings: GatewaySettings;
    /** Certificate and key, where it speaks TLS. */
    readonly pair: CertificatePair | undefined;
    readonly by: DecisionNumber;
    readonly confirm: () => Promise<void>;
    readonly signal: AbortSignal;
  }): Promise<void> {
    return this.#here.inOrder(async () => {
      const { key, settings, pair, by, confirm, signal } = order;
      const deps = this.#deps;
      const handle = this.#handle;
      const before = await rgwSettings(deps, handle);
      const own = before !== null && (await runsRgw(deps, handle)) ? portsOf(before) : [];
      const told = await this.#told(settings, before);
      const at = told.address === undefined ? undefined : [told.address, loopback];
      for (const port of portsOf(settings).filter((one) => !own.includes(one))) {
        await assertPortFreeOn(handle, port, at);
      }
      await confirm();
      this.#here.placed(by, before !== null && settingsOf(before) !== settingsOf(settings));
      await prepareRgw(deps, { handle, key, settings: told, pair });
      await startRgw(deps, handle);
      await waitRgwServing(deps, handle, { deadlineMs: servingMs, signal });
      this.#here.serves(by);
      await forgetOtherCertificates(deps, handle, settings);
    });
  }

  /** Take back a placing that does not work out; one that runs already, or changed another, has taken effect. */
  undo(asked: GatewaySettings): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const kept = await rgwSettings(this.#deps, this.#handle);
      if (kept === null || settingsOf(kept) !== settingsOf(asked)) return true;
      if (this.#here.isChanged || (await runsRgw(this.#deps, this.#handle))) return false;
      await removeRgw(this.#deps, this.#handle);
      this.#here.forget();
      return true;
    });
  }

  /** It was removed from this node by that decision. @returns whether it was there */
  drop(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, () => removeRgw(this.#deps, this.#handle));
  }

  /** Start it, or adopt it, at boot. */
  start(): Promise<void> {
    return this.#here.inOrder(async () => {
      await this.#keepAddress();
      await startRgw(this.#deps, this.#handle);
    });
  }

  /**
   * Its host has another address, or its ingress other ports: it listens where it is to now, and serves there when this
   * resolves. Throws DEADLINE_EXCEEDED.
   */
  follow(): Promise<void> {
    return this.#here.inOrder(async () => {
      if (!(await this.#keepAddress())) return;
      const deps = this.#deps;
      // One that was stopped is told at its next start.
      if ((await deps.runner.status(unitName("rgw", this.#handle)))?.state === "stopped") return;
      await startRgw(deps, this.#handle);
      await waitRgwServing(deps, this.#handle, { deadlineMs: servingMs });
    });
  }

  /** @returns whether it is to listen elsewhere from its next start on */
  async #keepAddress(): Promise<boolean> {
    const kept = await rgwSettings(this.#deps, this.#handle);
    if (kept === null) return false;
    // At boot the host's address may come later.
    const told = await this.#told(kept, kept).catch(() => kept);
    if (told.address === kept.address) return false;
    await keepRgwSettings(this.#deps, this.#handle, told);
    return true;
  }

  /** These settings with the address at which it listens. Throws ADDRESS_UNAVAILABLE. */
  async #told({ port, tls }: GatewaySettings, before: KeptGateway | null): Promise<KeptGateway> {
    const settings = { port, ...(tls === undefined ? {} : { tls }) };
    const ingress = await ingressSettings(this.#deps, this.#handle);
    const isShared = portsOf(settings).some((one) => ingressPorts(ingress).includes(one));
    // It stays there: an ingress that is told another port has the former one until it serves there.
    const isThere = before?.address !== undefined && settingsOf(before) === settingsOf(settings);
    if (ingress === null || !(isShared || isThere)) return settings;
    const address = this.#deps.ownAddress() ?? before?.address;
    if (address !== undefined) return { ...settings, address };
    throw new MicrocephError(
      "ADDRESS_UNAVAILABLE",
      `${this.#handle} has no address in Ceph's public network`,
    );
  }

  forget(): void {
    this.#here.forget();
  }
}
