import { isDeepStrictEqual } from "node:util";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import type { ChannelAdmin } from "./channel-admin.ts";
import { type Channel, channelsIn } from "./channels.ts";
import { destinationSecrets } from "./destination-secrets.ts";

/** The alert channels of another cluster's backup that this cluster lacks. */
export function savedChannels(
  saved: SavedConfiguration,
  present: readonly Channel[],
  admin: Pick<ChannelAdmin, "add">,
): SavedSetting[] {
  const destinations = destinationSecrets.schema.parse(saved.secrets[destinationSecrets.name] ?? {});
  return channelsIn(saved.settings).flatMap(({ id, name, kind, target }): SavedSetting | [] => {
    const source = `alert:${name}`;
    const existing = present.find((one) => one.name === name);
    if (existing !== undefined) {
      const isSame = isDeepStrictEqual([existing.kind, existing.target], [kind, target]);
      return isSame ? [] : { source, skipped: "another channel has this name, and was not changed" };
    }
    const options = kind === "mail" ? "--mail ADDRESS --smtp URL" : `--${kind} URL`;
    const command = `\`microceph alert add ${name} ${options}\``;
    if (kind === "heartbeat") {
      const skipped = `the heartbeat to ${target} is not restored, because it would hide a failure of the former cluster if that cluster still runs. If the former cluster is gone, run ${command}`;
      return { source, skipped };
    }
    const destination = destinations[id];
    if (destination === undefined) {
      const skipped = `the backup lacks the URL of this channel, which sent to ${target}. To add the channel again, run ${command}`;
      return { source, skipped };
    }
    return {
      source,
      title: `the alert channel ${name}, which sends to ${target}`,
      restore: () => admin.add(name, destination).then(() => null),
    };
  });
}
