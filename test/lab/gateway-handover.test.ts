// A release creates a cluster with S3, NFS and a virtual IP. The current version takes the cluster over, and then loses
// the host that has the virtual IP. The tests run in order.
import { it } from "vitest";
import { gatewayHandover } from "./support/gateway-handover.ts";
import { labSuite } from "./support/lab-suite.ts";
import { latestRelease } from "./support/released.ts";

labSuite(`gateways that the release ${latestRelease} deployed`, () => {
  const { takeOver, loseHost } = gatewayHandover(latestRelease, { reloadsKeepalived: false });

  // Gate: services
  it("are taken over member by member without a restart or a new deployment", takeOver);

  // Gate: ingress
  it("serve S3 at the virtual IP after its host loses power, and start again with that host", loseHost);
});
