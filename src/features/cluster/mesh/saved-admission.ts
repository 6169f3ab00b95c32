import type { SavedSetting } from "../../../node/saved-settings.ts";
import type { AdmissionMode } from "../../../state/document/admission-policy.ts";

/** Warns if the data of a cluster that restricted admission is restored to a cluster that admits every node. */
export function savedAdmission(saved: AdmissionMode, present: AdmissionMode): SavedSetting[] {
  if (saved === "auto" || present !== "auto") return [];
  const skipped = `any node on your network can currently join this cluster and read all its data. The former cluster did not allow that. Once all your own hosts have joined, run \`microceph mesh admission ${saved}\``;
  return [{ source: "admission", skipped }];
}
