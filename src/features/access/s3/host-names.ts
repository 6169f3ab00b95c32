import { MicrocephError } from "#errors/microceph-error.ts";
import { configDump } from "#features/cluster/config/ceph-config.ts";
import { configChange } from "#features/cluster/config/contract.ts";
import { memberHostNames } from "#features/cluster/host-names/hosts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";

const option = { key: "rgw_dns_name", section: "global" } as const;
/** Ends every value that microcephd writes, which distinguishes it from a value that the operator has set. */
const marker = "set-by-microceph.invalid";
/** Earlier releases read the option as a single name. */
const firstCephWithList = 18;
const callTimeoutMs = 20_000;

/**
 * The value of `rgw_dns_name`. Once the option is set, radosgw takes every host name that it does not list for the name
 * of a bucket (`RGWREST::preprocess`). The value therefore also lists the members, which clients may be using already.
 */
export function hostNamesValue(names: readonly string[], hosts: readonly string[]): string {
  const all = [...new Set([...names, ...hosts, "localhost"])].filter((name) => /^[\w.-]+$/.test(name));
  // With both `home` and `nas.home` in the list, radosgw would read `nas.home` as the bucket `nas`.
  const unambiguous = all.filter(
    (name) => name.includes(".") || !all.some((other) => other.endsWith(`.${name}`)),
  );
  return [...unambiguous, marker].join(",");
}

/**
 * The change of Ceph's configuration after which the gateways accept `BUCKET.NAME` for each name. Null for `names`
 * reverts that. Returns null if there is nothing to revert. Throws SETTING_REFUSED.
 */
export async function planHostNames(
  cluster: KnowsMembers & RunsCephCommands,
  names: readonly string[] | null,
  signal: AbortSignal,
): Promise<(typeof option & { readonly value: string | null }) | null> {
  const dump = await commandsOf(cluster).run(["config", "dump"], { deadlineMs: callTimeoutMs, signal });
  const rows = configDump.parse(dump).filter(({ name }) => name === option.key);
  const isOurs = ({ section, value }: (typeof rows)[number]): boolean =>
    section === option.section && value.endsWith(marker);
  if (names === null) return rows.some(isOurs) ? { ...option, value: null } : null;

  const foreign = rows.find((row) => !isOurs(row));
  if (foreign !== undefined) {
    throw new MicrocephError(
      "SETTING_REFUSED",
      `the Ceph option ${option.key} is already set to ${foreign.value}, and --domain would replace it`,
      {
        hint: `To remove the option, run \`microceph cluster config reset ${option.key} --section ${foreign.section}\`.`,
      },
    );
  }
  const { nodes } = cluster.document.view();
  const members = namedMembers(cluster);
  const outdated = members.find(
    ({ id }) => Number.parseInt(nodes[id]?.cephVersion ?? "", 10) < firstCephWithList,
  );
  if (outdated !== undefined) {
    throw new MicrocephError(
      "SETTING_REFUSED",
      `--domain needs Ceph ${firstCephWithList} or later, but ${outdated.name} has Ceph ${nodes[outdated.id]?.cephVersion}`,
      { hint: "Run `microceph cluster upgrade plan` to see how to upgrade Ceph." },
    );
  }
  const value = hostNamesValue(names, memberHostNames(cluster));
  if (configChange.shape.value.safeParse(value).success) return { ...option, value };
  throw new MicrocephError(
    "SETTING_REFUSED",
    `--domain cannot be used, because the host names of ${members.length} members do not fit in the Ceph option ${option.key}`,
    {
      hint: `Set the gateways' host names yourself with \`microceph cluster config set ${option.key} NAMES\`.`,
    },
  );
}
