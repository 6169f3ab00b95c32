import type { SavedSetting } from "../../../node/saved-settings.ts";
import type { AdmissionMode } from "../../../state/document/admission-policy.ts";

/** Warns if the data of a cluster that restricted admission is restored to a cluster that admits every node. */
export function savedAdmission(saved: AdmissionMode, present: AdmissionMode): SavedSetting[] {
  if (saved === "auto" || present !== "auto") return [];
  const skipped = `unlike the former cluster, this cluster currently admits every new node, and a member can read all data. The mode was not changed, because your own hosts may still have to join. Once they have joined, run \`microceph mesh admission ${saved}\``;
  return [{ source: "admission", skipped }];
}
