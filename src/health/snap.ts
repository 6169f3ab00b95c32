/** The name of the snap in which a daemon with this environment runs; undefined outside a snap. */
export function snapOf(environment: Readonly<Record<string, string | undefined>>): string | undefined {
  // SNAP_INSTANCE_NAME alone does not prove that this daemon runs in a snap, because a daemon that is started from
  // another snap's shell inherits that snap's variables.
  return environment.MICROCEPH_PROGRAMS === "inherit" ? environment.SNAP_INSTANCE_NAME : undefined;
}
