import { shellWord } from "#ids/shell-word.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import type { SavedConfiguration, SavedSetting } from "#node/saved-settings.ts";
import { declinedEntry, defaultPolicy, keyHashOf, policyEntry, sourceEntry, sourceOf } from "./settings.ts";
import { windowText } from "./window-text.ts";

/**
 * The update settings of another cluster's backup. The repository and its key are never restored, because an
 * administrator of the web page can restore from a backup that they have made themselves.
 */
export function savedUpdateSettings(
  { services }: Pick<SavedConfiguration, "services">,
  cluster: WritesDocument,
): SavedSetting[] {
  const found: SavedSetting[] = [];
  const policy = policyEntry.get(services);
  const isUnset = (): boolean => policyEntry.get(cluster.document.view().services) === undefined;
  if (policy !== undefined && isUnset()) {
    const parts = [
      `channel ${policy.channel ?? defaultPolicy.channel}`,
      ...(policy.isHeld ? ["on hold"] : []),
      ...(policy.window ? [`automatic updates ${windowText(policy.window)}`] : []),
    ];
    found.push({
      source: "update-settings",
      title: `the update settings: ${parts.join("; ")}`,
      restore: async () => {
        if (isUnset()) policyEntry.put(cluster.document, policy);
        return null;
      },
    });
  }
  const source = sourceEntry.get(services);
  if (source !== undefined && sourceOf(cluster)?.location !== source.location) {
    const command = `microceph update channel --source ${shellWord(source.location)} --key FILE`;
    found.push({
      source: "update-source",
      skipped: `a backup cannot decide whose packages the members trust. The former key had the SHA-256 hash ${keyHashOf(source)}. To use the repository again, run \`${command}\``,
    });
  }
  const present = sourceOf(cluster);
  if (source === undefined && declinedEntry.get(services) !== undefined && present !== undefined) {
    found.push({
      source: "update-source",
      skipped: `the former cluster did not check for updates, but this cluster checks ${present.location}. To turn the check off, run \`microceph update channel --source none\``,
    });
  }
  return found;
}
