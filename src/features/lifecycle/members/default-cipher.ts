import { requestedCipher } from "#api/contract/microceph-values.ts";
import type { CephKeyKind } from "#ceph/config/keyring.ts";
import { installedKeyKind } from "#ceph/daemons/key-kind.ts";
import { newerKind, olderKind } from "#ceph/plan/key-renewal.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { requireFormat } from "#node/member/formats/member-format.ts";
import { runProgram } from "#process/run-program.ts";
import { formatFor } from "#version/formats.ts";

/** Throws USAGE or MEMBERS_NOT_UPGRADED unless this node can create keys of that type in a cluster of this format. */
export async function checkCipher(name: string | undefined, format: number): Promise<void> {
  const kind = requestedCipher(name);
  if (kind === olderKind) requireFormat(format, formatFor.olderCipher, `the default cipher ${olderKind}`);
  if (kind !== newerKind || (await installedKeyKind({ run: runProgram })) === newerKind) return;
  throw new MicrocephError(
    "USAGE",
    `the Ceph version on this node does not support the cipher ${newerKind}: install a newer Ceph, or leave the cipher out`,
  );
}

/** Throws ALREADY_INITIALIZED if the keys of an existing Ceph have another type than the requested one. */
export function checkSameCipher(name: string | undefined, present: CephKeyKind | undefined): void {
  const kind = requestedCipher(name);
  if (kind === null || kind === present) return;
  // The text avoids "Database is online", which the charm takes for success.
  throw new MicrocephError(
    "ALREADY_INITIALIZED",
    `this node's cluster has already formed with keys of the type ${present}, so the default cipher ${kind} cannot be applied`,
    {
      hint: `To start again, run \`microceph cluster leave\` on each other member. On this node, then run \`microceph cluster reset\` and \`microceph cluster bootstrap --default-cipher ${kind}\`. Add the other nodes again with \`microceph cluster add NAME\` here and \`microceph cluster join TOKEN\` there.`,
    },
  );
}
