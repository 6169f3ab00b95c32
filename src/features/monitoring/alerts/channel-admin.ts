import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, run, say, toSee, withCommand } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { type Channel, channelSetting, channelsIn, silencedUntil, silenceSetting } from "./channels.ts";
import {
  type AlertStatus,
  type ChannelStatus,
  type Destination,
  maxChannels,
  type SenderState,
  type TestResult,
} from "./contract.ts";
import { checkDestination, publicTarget } from "./destination.ts";
import type { DestinationStore } from "./destination-store.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { undelivered } from "./ledger.ts";

const channelFailing = defineCondition<{ name: string; error: string }>({
  code: "ALERT_CHANNEL_FAILING",
  severity: "warning",
  delayMs: 600_000,
  problem: ({ name, error }) => say`alerts do not reach the channel ${name}: ${error}`,
  advice: ({ name }) => say`after fixing that, ${run("testAlert", { name })}`,
});

const urlMissing = defineCondition<string>({
  code: "ALERT_URL_MISSING",
  severity: "warning",
  // A member normally receives a channel's destination within seconds.
  delayMs: 120_000,
  problem: (name) => say`a {member|node} has not received the URL of the alert channel ${name}`,
  advice: (name) => say`remove the channel${withCommand("removeAlert", { name })}, and add it again`,
});

const silenced = defineCondition<string>({
  code: "ALERTS_SILENCED",
  severity: "info",
  problem: (until) => say`alerts are silenced until ${until}`,
  advice: say`to end that, ${run("endSilence")}`,
});

/** A read does not wait longer than this for the other members. */
const readTimeoutMs = 1_500;

export interface ChannelAdminDeps {
  readonly document: {
    view(): { readonly settings: Readonly<Record<string, string>> };
    setSetting(name: string, value: string | null): void;
  };
  readonly dispatcher: Pick<Dispatcher, "ledger" | "synchronise" | "test">;
  readonly destinations: DestinationStore;
  readonly self: PeerId;
  readonly isSender: () => boolean;
  readonly nameOf: (peer: PeerId) => string;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/** What the `alert` commands do. None of it needs a quorum. */
export class ChannelAdmin {
  readonly #deps: ChannelAdminDeps;
  /** By channel, the steady time since which this sender has lacked the destination. */
  #missingSince = new Map<string, number>();

  constructor(deps: ChannelAdminDeps) {
    this.#deps = deps;
  }

  async status(): Promise<AlertStatus> {
    const { dispatcher, document, now } = this.#deps;
    const exchange =
      this.#channels().length === 0
        ? null
        : await Promise.race([dispatcher.synchronise(), delay(readTimeoutMs, null, { ref: false })]);
    return {
      silencedUntil: silencedUntil(document.view().settings, now()),
      channels: this.#channels().map((channel) => this.#statusOf(channel, exchange?.replies ?? new Map())),
    };
  }

  /** Resolves when the other senders have been given the destination. Throws USAGE or NAME_TAKEN. */
  async add(name: string, destination: Destination): Promise<ChannelStatus & MaybeUnchanged> {
    checkDestination(destination);
    const existing = this.#existing(name, destination);
    const channel = existing ?? this.#create(name, destination);
    await this.#deps.destinations.spread();
    const { replies } = await this.#deps.dispatcher.synchronise();
    return { ...this.#statusOf(channel, replies), ...unchangedIf(existing !== undefined) };
  }

  /** Throws NOT_FOUND. */
  remove(name: string): void {
    const { document, destinations } = this.#deps;
    // A channel of a kind that only a later version knows can be removed too.
    if (document.view().settings[channelSetting(name)] === undefined) throw unknownChannel(name);
    document.setSetting(channelSetting(name), null);
    destinations.prune();
  }

  /** Tests every channel if `name` is undefined. Throws NOT_FOUND. */
  async test(name: string | undefined): Promise<TestResult[]> {
    const { destinations, dispatcher } = this.#deps;
    const channels = this.#channels().filter((channel) => name === undefined || channel.name === name);
    if (channels.length === 0) throw unknownChannel(name);
    const results = await Promise.all(
      channels.map(async (channel): Promise<TestResult> => {
        const destination = destinations.get(channel.id);
        if (destination === undefined) {
          const error = "this member does not have the channel's URL; test it on a voter with --target NODE";
          return { name: channel.name, error };
        }
        const delivery = await dispatcher.test(channel, destination);
        return { name: channel.name, error: delivery.outcome === "delivered" ? null : delivery.error };
      }),
    );
    await dispatcher.synchronise();
    return results;
  }

  /** Returns the end of the silence. Zero seconds end it now. */
  silence(seconds: number): string | null {
    const { document, now } = this.#deps;
    const until = seconds === 0 ? null : new Date(now() + seconds * 1000).toISOString();
    document.setSetting(silenceSetting, until);
    return until;
  }

  conditions(): Condition[] {
    const { dispatcher, document, now, steadyNow } = this.#deps;
    const channels = this.#channels();
    const missing = channels.filter((channel) => this.#lacks(channel));
    this.#missingSince = new Map(missing.map(({ id }) => [id, this.#missingSince.get(id) ?? steadyNow()]));
    const until = silencedUntil(document.view().settings, now());
    const conditions = channels.flatMap(({ id, name }): Condition[] => {
      const missing = urlMissing.raiseAfter(steadyNow() - (this.#missingSince.get(id) ?? Infinity), name);
      const { failingSince = null, error } = dispatcher.ledger.attempts[id] ?? {};
      if (missing.length > 0 || failingSince === null) return missing;
      return channelFailing.raiseAfter(now() - Date.parse(failingSince), { name, error: error ?? "" });
    });
    return until === null ? conditions : [...conditions, silenced.raise(until)];
  }

  #channels(): Channel[] {
    return channelsIn(this.#deps.document.view().settings);
  }

  #lacks({ id }: Channel): boolean {
    return this.#deps.destinations.get(id) === undefined && this.#deps.isSender();
  }

  /** Repeating a command that was interrupted finds its channel here. */
  #existing(name: string, destination: Destination): Channel | undefined {
    const channel = this.#channels().find((one) => one.name === name);
    if (channel === undefined || isDeepStrictEqual(this.#deps.destinations.get(channel.id), destination)) {
      return channel;
    }
    throw new MicrocephError("NAME_TAKEN", `the alert channel ${name} exists already`, {
      hint: say`choose another name, or remove that channel first${recommend("removeAlert", { name })}`,
      field: "name",
    });
  }

  #create(name: string, destination: Destination): Channel {
    const { document, destinations } = this.#deps;
    if (this.#channels().length >= maxChannels) {
      throw new MicrocephError(
        "USAGE",
        `a cluster can have at most ${maxChannels} alert channels; remove one first`,
      );
    }
    const record = {
      id: randomUUID(),
      kind: destination.kind,
      target: publicTarget(destination).slice(0, 600),
    };
    // The destination comes first, so that a crash never leaves a channel without one.
    destinations.put(record.id, destination);
    document.setSetting(channelSetting(name), JSON.stringify(record));
    destinations.prune();
    return { ...record, name };
  }

  #statusOf(channel: Channel, others: ReadonlyMap<PeerId, SenderState>): ChannelStatus {
    const { dispatcher, nameOf, self, now } = this.#deps;
    const { id, name, kind, target } = channel;
    const attempt = dispatcher.ledger.attempts[id];
    const lacking = [...others].flatMap(([peer, { destinations }]) =>
      destinations.includes(id) ? [] : [peer],
    );
    return {
      name,
      kind,
      target,
      lastAttempt:
        attempt === undefined
          ? null
          : { at: attempt.at, node: attempt.node, error: attempt.error, failingSince: attempt.failingSince },
      waiting: kind === "heartbeat" ? 0 : undelivered(dispatcher.ledger, id, now()).length,
      missingOn: [...(this.#lacks(channel) ? [self] : []), ...lacking].map(nameOf).sort(),
    };
  }
}

function unknownChannel(name: string | undefined): MicrocephError {
  return new MicrocephError(
    "NOT_FOUND",
    name === undefined ? "there is no alert channel yet" : `there is no alert channel ${name}`,
    {
      hint:
        name === undefined
          ? say`add a channel${withCommand("open", { words: ["alert", "add"] })}`
          : toSee("the channels", "open", { words: ["alert", "list"] }),
    },
  );
}
