import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { endpoints } from "#features/access/s3/s3-users.ts";
import { placedReport } from "#node/services/placed-report.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const self = "12D3KooWKZEjw6MFfxFf6j3XZn5NqsVA2cdZncrXCo3m5Aikxe3V";
const placement = { targets: [], count: 1 };
const ingress = { vip: "192.0.2.10", prefix: 24, port: 80, ...placement };
const dashboardOnly = { ...ingress, fronts: ["dashboard"] };
const rgw = { port: 7480, ...placement };
const smb = { port: 445, serverName: "HOME", ...placement };
const nfs = { cluster: "share", port: 2049, bind: null, minVersion: 1, ...placement };

/** A single member on which all these services are deployed, apart from the one that is still `starting`. */
function memberWith(services: Record<string, object>, starting?: string) {
  const entries = Object.entries(services).map(([type, spec]) => ({
    kind: kinds.daemon,
    state: type === starting ? "open" : "done",
    body: { ...spec, type, handle: "n1" },
  }));
  return partialMember({
    self,
    publicAddress: () => "192.0.2.1",
    cephView: {},
    deps: { cephNode: { kinds: registeredKinds } },
    document: { view: () => ({ services, settings: {}, labels: {}, nodes: {} }) },
    journal: { members: () => new Map([[self, { handle: "n1", name: "n1" }]]), entries: () => entries },
  });
}

it.each([
  ["no gateway yet", { ingress }, "http://192.0.2.10:80"],
  ["S3 and SMB", { ingress, rgw, smb }, "http://192.0.2.10:80"],
  ["only SMB", { ingress, smb }, "smb://192.0.2.10:445"],
  ["SMB, and S3 that it does not forward", { ingress: dashboardOnly, rgw, smb }, "smb://192.0.2.10:445"],
  ["only the dashboard", { ingress: dashboardOnly, dashboard: { port: 8443 } }, "https://192.0.2.10:8444/"],
  ["only metrics", { ingress: dashboardOnly, prometheus: { port: 9283 } }, "http://192.0.2.10:9284/metrics"],
  ["nothing to forward", { ingress: dashboardOnly, rgw }, null],
  ["NFS that follows it", { ingress, nfs: { ...nfs, followsVip: true } }, "nfs://192.0.2.10:2049"],
  [
    "gateways that do not follow it",
    { ingress, nfs, smb: { ...smb, targets: [self] } },
    "http://192.0.2.10:80",
  ],
])("reports the URL of a virtual IP with %s", (_, services, url) => {
  expect(placedReport(memberWith(services), ingressKind).nodes).toMatchObject([{ url }]);
});

it("lists the virtual IP as an S3 endpoint only if it forwards S3", () => {
  expect(endpoints(memberWith({ ingress, rgw }))).toEqual(["http://192.0.2.10:80", "http://192.0.2.1:7480"]);
  expect(endpoints(memberWith({ ingress: dashboardOnly, rgw }))).toEqual(["http://192.0.2.1:7480"]);
});

it("lists no S3 endpoint before the first gateway is deployed", () => {
  expect(endpoints(memberWith({ ingress, rgw }, "rgw"))).toEqual([]);
});
