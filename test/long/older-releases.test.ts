// Each older release of the product creates a cluster on an older release of Ceph. The current version takes the
// cluster over and upgrades Ceph, and everything that was stored must survive. The tests run in order.
import { describe, it } from "vitest";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { releaseUpgrade, type Versions } from "#test/lab/support/release-upgrade.ts";

const upgrades: readonly Versions[] = [
  { commit: "b3edead", from: "16", to: "18", release: "reef" },
  { commit: "d72783f", from: "18", to: "20", release: "tentacle" },
];

labSuite("a cluster on an older release of Ceph", () => {
  describe.each(upgrades)("$commit on Ceph $from", (versions) => {
    const upgrade = releaseUpgrade(versions);

    it("keeps objects, S3 and files, also while a host is lost", upgrade.storeData);

    it("is taken over on all hosts at once, with all that the release stored", upgrade.upgradeProduct);

    it(`is upgraded to Ceph ${versions.to} host by host, with all its data`, upgrade.upgradeCeph);

    // The test is not declared for Ceph 18, because a skipped test counts as one that could not run.
    if (versions.to === "20")
      it("replaces the keys of external clients only on request", upgrade.replaceClientKeys);

    it("is healthy after that, also after a power failure of all hosts", upgrade.cutAllPower);
  });
});
