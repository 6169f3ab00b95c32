import type { DesiredServices } from "../../../control/services/daemon-kind.ts";
import { desiredSpec } from "../../../control/services/service-kind.ts";
import type { SavedSetting } from "../../../node/saved-settings.ts";
import { ingressKind } from "./kind.ts";

/** Names the virtual IP of a lost cluster, to which its clients still connect, unless this cluster has a virtual IP. */
export function savedVirtualIp(saved: DesiredServices, present: DesiredServices): SavedSetting[] {
  const former = desiredSpec(ingressKind, saved);
  if (former === null || desiredSpec(ingressKind, present) !== null) return [];
  const command = `microceph enable ingress --vip ${former.vip}/${former.prefix}`;
  const skipped = `the virtual IP ${former.vip} was not restored, because the former cluster may still use it, or the network may have changed. To let clients connect at that address again, run \`${command}\``;
  return [{ source: "virtual-ip", skipped }];
}
