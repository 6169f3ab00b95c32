import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import { jsonIn } from "#ids/json.ts";
import { channelId, channelKind } from "./contract.ts";

const channelPrefix = "alert.channel.";
export const silenceSetting = "alert.silence";

/** What the document says about a channel. Its destination is stored under the ID on each sender. */
const record = z.object({ id: channelId, kind: channelKind, target: z.string().max(600) });
export type Channel = Readonly<z.infer<typeof record> & { name: string }>;

type Settings = Readonly<Record<string, string>>;

export const channelSetting = (name: string): string => channelPrefix + name;

/** Sorted by name. A channel of a kind that this version does not know is left out. */
export function channelsIn(settings: Settings): Channel[] {
  return Object.keys(settings)
    .filter((key) => key.startsWith(channelPrefix))
    .sort()
    .flatMap((key) => {
      const channel = record.safeParse(jsonIn(settings[key])).data;
      return channel === undefined ? [] : [{ ...channel, name: key.slice(channelPrefix.length) }];
    });
}

export function channelIdsIn(settings: Settings): string[] {
  return channelsIn(settings).map(({ id }) => id);
}

/** Null if alerts are not silenced at this time. */
export function silencedUntil(settings: Settings, now: number): string | null {
  const until = time.safeParse(settings[silenceSetting]).data;
  return until !== undefined && Date.parse(until) > now ? until : null;
}
