import { kinds, lanes } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import { rekeyedFor, renewSetting, revokePrefix } from "#control/monitors/rekey.ts";
import { isPeerId } from "#ids/ids.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { ReadsJournal, WritesDocument } from "#node/member/member-roles.ts";

/** What a member that is gone knew, or what is of an older kind, is replaced where that was asked for; the request goes then. */
export function revocationPlanner(runtime: WritesDocument & ReadsJournal): Planner {
  return async () => {
    const { document, journal } = runtime;
    const entries = journal.entries();
    const finished = rekeyedFor(entries, "done");
    const said = Object.entries(document.view().settings).filter(
      ([name]) => name.startsWith(revokePrefix) || name === renewSetting,
    );
    // Who was expelled may have taken the request back before its word ceased to count.
    const decided = [...expelledBy(entries).keys()].filter(
      (peer) => !finished.has(peer) && !said.some(([, named]) => named === peer),
    );
    const specs = [...said, ...decided.map((peer) => [revokePrefix, peer] as const)];
    if (specs.length === 0) return [];
    const open = rekeyedFor(entries, "open");
    const tombstones = journal.tombstones();
    return specs.flatMap(([name, peer]): Proposal[] => {
      if (!isPeerId(peer) || finished.has(peer) || fsidOf(entries) === null) {
        if (name !== revokePrefix) document.setSetting(name, null);
        return [];
      }
      const isRenewal = name === renewSetting;
      const handle = isRenewal ? "anybody" : tombstones.get(peer)?.handle;
      if (handle === undefined || open.has(peer)) return [];
      const reason = isRenewal
        ? "rotation of the keys of client.admin and of the monitors was requested"
        : `${handle} was removed, and the keys that it knew must be replaced`;
      // No monitor is added, or taken out, while the monitors' own key changes.
      return [{ kind: kinds.rekey, body: { peer, handle }, agent: null, reason, lane: lanes.quorum }];
    });
  };
}
