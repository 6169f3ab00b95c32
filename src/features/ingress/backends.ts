import { type Panel, panelPorts } from "../../ceph/plan/panels.ts";
import { placedDaemons } from "../../control/services/placed-daemons.ts";
import { specFor } from "../../control/services/placed-spec.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { nfsRanks } from "../nfs/ranks.ts";
import type { Backend, Front } from "./daemon-config.ts";

/** What stands behind the common address: gateways that are placed, and managers that have something to show. */
export function frontOf(member: MemberContext): Front {
  const members = [...member.journal.members()];
  const { services } = member.document.view();
  const ingress = specFor("ingress", services);
  const isFronted = (what: "rgw" | "dashboard"): boolean => ingress?.fronts?.includes(what) ?? true;
  const { dashboard, prometheus } = isFronted("dashboard") ? panelPorts(services) : {};
  const entries = member.journal.entries();
  const placed = placedDaemons(entries);
  const backends = placed.flatMap(({ type, handle, port, tlsPort, nfs, bind }): Backend[] => {
    const peer = members.find(([, member]) => member.handle === handle)?.[0];
    const address = peer === undefined ? null : member.publicAddress(peer);
    if (address === null) return [];
    if (type === "rgw") return isFronted("rgw") ? [{ handle, address, port, tlsPort }] : [];
    if (nfs !== null && ingress?.nfsPort !== undefined) {
      return [{ handle, address: bind ?? address, port, tlsPort, rank: nfs.rank }];
    }
    if (type !== "mgr") return [];
    const shown = (panel: Panel, at: number | undefined): Backend[] => {
      if (at === undefined) return [];
      const isPlain = panel === "prometheus";
      return [{ handle, address, port: isPlain ? at : null, tlsPort: isPlain ? null : at, panel }];
    };
    return [...shown("dashboard", dashboard), ...shown("prometheus", prometheus)];
  });
  const isCertified = placed.some(({ certificate }) => certificate !== null);
  const used = backends.flatMap(({ rank }) => rank ?? []);
  const spec = specFor("nfs", services);
  const wanted = spec === null ? 0 : Math.max(spec.count, spec.targets.length);
  return {
    backends,
    s3: isFronted("rgw"),
    ranks: ingress?.nfsPort === undefined ? [] : nfsRanks(new Set(used), wanted),
    // The common one: that of a single gateway need not name the common address.
    certificate: isCertified ? (specFor("rgw", services)?.tls?.certificate ?? null) : null,
  };
}
