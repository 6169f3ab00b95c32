import { checkWhole } from "#features/cluster/permits/facts.ts";
import type { Need } from "#features/cluster/permits/whole-cluster.ts";
import { withFailedSystemDisks } from "#features/cluster/services/system-disk/watch.ts";
import { conditionReport } from "#health/report.ts";
import type { Handler } from "#node/feature.ts";
import { meshStatusOf } from "#node/mesh-status.ts";

/** The snap's hook `check-health` waits for six seconds. */
const deadlineMs = 4_000;

/** Answers `cluster upgrade check`. The cluster must be whole, and `status` must show no error. */
export const checkUpdate: Handler<"checkUpgrade"> = async (_, { daemon, signal }) => {
  const { cluster } = daemon;
  if (cluster === null) return { obstacles: [] };
  const ofCeph: Need[] =
    cluster.deps.cephNode.commands === null ? [] : ["monitors", "managers", "completeData"];
  const lacking = await checkWhole(cluster, ["voters", ...ofCeph], { deadlineMs, signal });
  const errors = daemon
    .conditions(withFailedSystemDisks(daemon, meshStatusOf(daemon)))
    .map((condition) => conditionReport(condition, daemon.settings.snap))
    .flatMap(({ code, severity, text }) => (severity === "error" ? `${code}: ${text}` : []));
  if (cluster.cephView.health?.status === "HEALTH_ERR") errors.unshift("Ceph reports HEALTH_ERR");
  return { obstacles: [...lacking.map(({ text }) => text), ...errors] };
};
