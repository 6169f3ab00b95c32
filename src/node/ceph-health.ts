import type { CephHealth, Recovery } from "#api/contract/health.ts";
import type { CephStatus } from "#ceph/command/commands.ts";
import { olderKeyChecks } from "#ceph/command/key-health.ts";
import { withWarning } from "./shown-health.ts";

/**
 * The health to report while the monitors do not answer. It is HEALTH_ERR, because an unknown state must not
 * look healthy.
 */
export function silentHealth({ recovery: _, ...last }: CephHealth): CephHealth {
  const summary = `Ceph's monitors do not answer this node; the last known health was ${last.status}`;
  return {
    ...{ ...last, answers: false, status: "HEALTH_ERR" },
    checks: [{ code: "NO_ANSWER", severity: "HEALTH_ERR", summary }, ...last.checks],
    monitors: { ...last.monitors, inQuorum: 0 },
  };
}

/**
 * Adds the health check MON_DOWN. Ceph itself does not raise this check during the first minute after its leading
 * monitor starts (mon_down_uptime_grace), for example after a power cut.
 */
export function withMonitorDown(health: CephHealth): CephHealth {
  const { total, inQuorum } = health.monitors;
  return withWarning(health, "MON_DOWN", `${total - inQuorum}/${total} mons down`);
}

/**
 * Turns HEALTH_OK into a warning if no manager is active. New monitors do not report a missing manager for two
 * minutes, and only a manager checks the OSDs and placement groups.
 */
function checkedHealth({ health, mgr }: CephStatus): CephStatus["health"] {
  if (health.status !== "HEALTH_OK" || mgr.available) return health;
  const message = "no manager is active yet: the state of the data is not known";
  return {
    status: "HEALTH_WARN",
    checks: [{ code: "MGR_DOWN", severity: "HEALTH_WARN", message, count: 1, muted: false }],
  };
}

export function healthOf(status: CephStatus, now: number): CephHealth {
  const health = checkedHealth(status);
  return {
    status: health.status,
    checks: health.checks
      // Ceph's checks about keys of the weak type `aes` are omitted, because microcephd reports those keys in its own
      // health conditions.
      .filter(({ code, muted }) => !muted && !olderKeyChecks.test(code))
      .map(({ code, severity, message }) => ({ code, severity, summary: message })),
    asOf: new Date(now).toISOString(),
    monitors: { total: status.monitors, inQuorum: status.quorum.length },
    osds: { ...status.osds },
    pools: status.pgs.pools,
    usage: {
      totalBytes: status.bytes.total,
      usedBytes: status.bytes.used,
      availableBytes: status.bytes.available,
    },
    ...(status.recovery && { recovery: recoveryOf(status.recovery) }),
  };
}

export function recoveryOf({
  degraded,
  misplaced,
  total,
  perSecond,
}: NonNullable<CephStatus["recovery"]>): Recovery {
  const left = degraded + misplaced;
  return {
    ...{ degraded, misplaced },
    percent: total > left ? Math.floor((100 * (total - left)) / total) : 0,
    secondsLeft: perSecond > 0 ? Math.ceil(left / perSecond) : null,
  };
}
