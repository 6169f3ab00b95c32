// The latest release creates a cluster, and the current version takes it over. Everything that was stored must survive.
// test/long/older-releases.test.ts also changes the release of Ceph. The tests run in order.
import { it } from "vitest";
import { labSuite } from "./support/lab-suite.ts";
import { releaseUpgrade } from "./support/release-upgrade.ts";
import { latestRelease } from "./support/released.ts";

labSuite(`a cluster of the release ${latestRelease}`, () => {
  const upgrade = releaseUpgrade({ commit: latestRelease, from: "20", to: "20", release: null });

  it("keeps objects, S3 and files, also while a host is lost", upgrade.storeData);

  it("is taken over host by host, with all that the release stored", upgrade.upgradeProduct);

  // Gate: upgrade, restarts
  it("restarts every daemon and replaces its older keys, except one that is in use", upgrade.upgradeCeph);

  it("replaces the keys of external clients only on request", upgrade.replaceClientKeys);

  it("is healthy after that, also after a power failure of all hosts", upgrade.cutAllPower);
});
