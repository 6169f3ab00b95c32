import { isIPv4 } from "node:net";
import type { Logger } from "pino";
import type { SharedName } from "#discovery/core/shared-name.ts";
import { NameResponder, type NameResponderOptions } from "#discovery/name-responder.ts";
import { WsdResponder } from "#discovery/wsd/wsd-responder.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { ResponderState } from "./contract.ts";

export interface AnnouncementOptions extends NameResponderOptions {
  readonly requested: string;
}

/** What one member has on the network while it announces: multicast DNS, and WS-Discovery once the name is its own. */
export class RunningAnnouncement {
  readonly options: AnnouncementOptions;
  readonly #log: Logger;
  readonly #mdns: NameResponder;
  #published: string;
  #wsd: { readonly responder: WsdResponder; readonly label: string } | null = null;
  #wsdError: string | null = null;

  /** @param deps `onChange` asks for a call of `update`, because the name was claimed or lost, or a link restarted. */
  constructor(
    name: SharedName,
    options: AnnouncementOptions,
    deps: { readonly log: Logger; readonly onChange: () => void },
  ) {
    this.options = options;
    this.#log = deps.log;
    this.#published = JSON.stringify(name);
    this.#mdns = new NameResponder(name, options, deps);
  }

  get state(): ResponderState {
    return {
      requested: this.options.requested,
      claimed: this.#mdns.claimed,
      windows: this.#wsd !== null && !this.#wsd.responder.isDead,
      windows_error: this.#wsdError,
    };
  }

  /** Calls of `update` and `stop` must not overlap. */
  async update(name: SharedName, forWindows: boolean): Promise<void> {
    const published = JSON.stringify(name);
    if (published !== this.#published) this.#mdns.update(name);
    this.#published = published;

    const label = forWindows ? this.#mdns.claimed : null;
    if (this.#wsd?.label !== label || this.#wsd.responder.isDead) await this.#stopWsd();
    if (label === null) this.#wsdError = null;
    else if (this.#wsd === null) await this.#startWsd(name.owner, label);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#mdns.stop(), this.#stopWsd()]);
  }

  async #startWsd(owner: string, label: string): Promise<void> {
    const { ownAddress } = this.options;
    try {
      if (!isIPv4(ownAddress))
        throw new Error("WS-Discovery needs IPv4, but Ceph's public network has no IPv4 subnet");
      this.#wsd = { responder: await WsdResponder.start({ owner, label, ownAddress }, this.#log), label };
      this.#wsdError = null;
    } catch (error) {
      const text = messageOf(error);
      if (text !== this.#wsdError) this.#log.warn({ error: text }, "cannot announce the cluster to Windows");
      this.#wsdError = text;
    }
  }

  async #stopWsd(): Promise<void> {
    const running = this.#wsd;
    this.#wsd = null;
    await running?.responder.stop();
  }
}
