import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const finish = "When all members are done, run `microceph cluster upgrade run` to restart Ceph's daemons.";

/** For the commands of the group `update`. Throws UPDATE_UNSUPPORTED, with the commands that update this installation. */
export async function requireDebianPackage({ client, io }: Session): Promise<void> {
  const { installation } = await client.hostState();
  if (installation === "deb") return;
  const snap = io.env.SNAP_INSTANCE_NAME ?? "microceph";
  const ways = {
    snap: {
      origin: "as a snap",
      hint: `Run \`snap refresh ${snap}\` on one member at a time, or \`snap install --dangerous FILE.snap\` for a snap that you have built. \`snap refresh --list\` checks for a release, and \`snap refresh --hold ${snap}\` holds updates.`,
    },
    npm: {
      origin: "with npm or from a checkout",
      hint: "On one member at a time, run `npm install --global FILE.tgz`, or `git pull && npm run setup` in a checkout, and then restart microcephd. `apt-get upgrade` updates Ceph and etcd.",
    },
  };
  const { origin, hint } = ways[installation];
  throw new MicrocephError(
    "UPDATE_UNSUPPORTED",
    `this member was installed ${origin}, but \`microceph update\` manages only the Debian package`,
    { hint: `${hint} ${finish}` },
  );
}
