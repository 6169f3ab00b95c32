// The delays that tests may shorten. Each one only defines how long the daemon waits before it reports or polls.
// Leases, fencing, deadlines and failure detection do not belong here, because a test must see their real values.

/** The lab sets this variable to 1 for the daemons of a test. It is not a setting of the product. */
export const shortDelaysVariable = "MICROCEPH_SHORT_DELAYS";

/** In milliseconds. */
const delays = {
  /** An alert is resolved when its incident has been gone for this long. */
  alertResolution: { real: 30_000, short: 10_000 },
  /** The shortest interval between two samples of the OSDs' latency. A reconciler takes them, and runs every 10 s. */
  latencySample: { real: 25_000, short: 5_000 },
  /** The interval at which the OSDs' logs are searched for I/O errors. */
  osdLogScan: { real: 30_000, short: 5_000 },
  /** The interval at which Ceph's state is read while that state is stable, for changes that no event announces. */
  calmCephPoll: { real: 15_000, short: 5_000 },
  /** The interval at which a member checks that the key of `client.admin` still exists. */
  adminKeyCheck: { real: 60_000, short: 5_000 },
  /** The shortest interval between two checks of the keys of encrypted disks. */
  diskKeyCheck: { real: 30_000, short: 5_000 },
  /** The interval at which the leader checks what is mirrored with other sites. */
  mirrorCheck: { real: 60_000, short: 5_000 },
  /** How far a mirror may fall behind its schedule before that is an incident. */
  mirrorGrace: { real: 600_000, short: 60_000 },
  /** How long a backup waits for data that Ceph cannot read, before it reports the source as failed. */
  unreadableSource: { real: 600_000, short: 30_000 },
  /** How long an SFTP server may leave all requests unanswered, before it is reported as hanging. */
  silentServer: { real: 600_000, short: 60_000 },
} as const;

export function policyDelayMs(name: keyof typeof delays): number {
  return delays[name][process.env[shortDelaysVariable] === "1" ? "short" : "real"];
}
