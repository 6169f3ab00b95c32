// A release creates a cluster with S3, NFS and a virtual IP. The current version takes the cluster over, and then loses
// the host that has the virtual IP. The tests run in order.
import { it } from "vitest";
import { gatewayHandover } from "#test/lab/support/gateway-handover.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("gateways that the release d72783f deployed", () => {
  const { takeOver, loseHost } = gatewayHandover("d72783f", { reloadsKeepalived: true });

  it("are taken over on all members at once without a restart or a new deployment", takeOver);

  it("serve S3 at the virtual IP after its host loses power, and start again with that host", loseHost);
});
