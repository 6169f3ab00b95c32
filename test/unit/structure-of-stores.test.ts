// Whoever adds a store must decide here what happens to it when a lost cluster is rebuilt from its data backup.
// `cluster backup` saves the whole document, etcd, the secret store and the monitors' key store, but only
// `cluster restore` uses all of that, and it needs the former disks.
import { expect, it } from "vitest";
import { storesInCode } from "#test/support/stores-in-code.ts";

/** Several stores of one kind, as `KIND NAME`. White space separates the names. */
const of = (kind: string, names: string): string[] =>
  names
    .trim()
    .split(/\s+/)
    .map((name) => `${kind} ${name}`);

/** The stores that `backup restore` brings back, by the code that does it. */
const restored: Readonly<Record<string, readonly string[]>> = {
  "file-sources.ts": ["entry share."],
  "restore-users.ts": ["entry user.", "config-key microceph/users/"],
  "saved-channels.ts": [
    "setting alert.channel.",
    "secret alertDestinations",
    ...of(
      "local",
      "alerts/destination/ features/monitoring/alerts/channel-admin.ts:record.id features/monitoring/alerts/feature.ts:id",
    ),
  ],
  "saved-accounts.ts": ["secret page.accounts", "local ui/shared"],
  "saved-policies.ts": ["entry snapshot-policy."],
  "users/homes.ts": ["entry home-folders"],
  "releases/saved-settings.ts": ["entry update.policy"],
  "saved-targets.ts": ["entry backup.target.", "config-key microceph/backup/"],
};

/** The stores that a rebuild does not bring back, by the reason. */
const exempt: Readonly<Record<string, readonly string[]>> = {
  "It only contains or passes on other stores, which are listed by their own names.": [
    ...of("section", "setting service"),
    ...of("table", "kv schema document document_aside document_change observation"),
    ...of("config-key", "ceph/command/ceph-client.ts:key features/protection/state-backup/give-back.ts:key"),
    "local state/secret-store/replica.ts:delta",
  ],
  "It is a cache in memory.": ["local discovery/core/browser.ts:record"],
  "It is the identity, the keys, the membership or the decisions of the lost cluster. The new cluster has its own.":
    [
      ...of("section", "admission approval token node"),
      "table journal",
      "table journal_fold",
      "entry first-monitor",
      "entry members-confirmed",
      ...of("setting", "format upgrade.approved-release upgrade.proven-build upgrade.approved-etcd"),
      ...of(
        "local",
        `upgrade/last-trial /microceph/record/ state/journal/decider.ts:name journal/cluster fence/entry/ fence/highest handle
        lifecycle lifecycle.join lifecycle.unchosen machine first-start voter-seat voter-seat-clear voter-seat-lost ceph/access`,
      ),
    ],
  "It depends on the hosts, disks or networks, which the owner chooses again for the new cluster.": [
    "section label",
    ...of("entry", "mon mgr mds placement ingress no-virtual-ip lan-name dashboard prometheus"),
    ...of(
      "setting",
      `ceph.networks ceph.encryption client-config. memory-budget. pools.layout features/cluster/mesh/feature.ts:key
      features/storage/disks/removing/removal-check.ts:crushSettings.spec
      features/storage/failure-domain/failure-domain.ts:crushSettings.spec`,
    ),
    ...of("config-key", "dm-crypt/osd/ microceph/copies/"),
    ...of("local", "chosen-address static-peers log-level last-build"),
  ],
  "A restore enables the gateways that its data needs, with their defaults.": of("entry", "smb nfs rgw"),
  "A restore prints the command that turns the check for updates off again.": ["entry update.declined"],
  "It opens a port or grants access that the owner has to grant again, as docs/backup.md says.": [
    ...of("entry", "ui nfs-export. connect. update.source"),
    "setting older-key.",
    "local ui/spec",
  ],
  "It is a certificate for the former names and addresses. Its key must not reach the cluster of a restore test.":
    [
      ...of("secret", "page.authority page.certificates"),
      "config-key microceph/rgw-certificate/",
      ...of(
        "local",
        "ui/certificate ui/address-certificates features/cluster/certificates/own-certificate.ts:key",
      ),
    ],
  "The new cluster needs an SSH key of its own before it can read the backup, as docs/backup.md says.": [
    "config-key microceph/backup/ssh-key",
  ],
  "It exists only while the manager's tick is long.": [
    "config-key features/cluster/mgr-modules/manager-tick.ts:key",
  ],
  "It exists only while an import runs.": ["config-key microceph/imports/"],
  "It pairs the lost cluster with another site, which knows that cluster's ID and keys.": [
    ...of("entry", "remote. known-cluster. mirror-state rbd-mirror cephfs-mirror"),
    ...of("config-key", "microceph/remote/ cephfs/mirror/peer/ rbd/mirror/site_name"),
    "local replication/connected-imports",
  ],
  "It is the progress of an operation, or a temporary state, of the lost cluster.": [
    "section removal",
    ...of(
      "entry",
      "empty-osd. lost-data. unfound-data snapshot-hold. backup.runner. backup.restoring. backup.removed. backup.partial.",
    ),
    ...of(
      "setting",
      `alert.silence ceph.encryption-pending ceph.networks-move cluster.bootstrap-formed copies.hold. lost-disk-key. maintenance.
      monitors.rebuild recovery.restored-admin-key renew-own-keys revoke. revoked-key. rollback.halted-monitor shutdown.member.
      shutdown.noout ui.logout. unrotated-keys.
      features/cluster/networks/planner.ts:key features/cluster/networks/planner.ts:move
      features/lifecycle/members/revocation-planner.ts:name features/lifecycle/members/revocation.ts:spec.setting
      features/lifecycle/members/unrotated-keys.ts:name features/lifecycle/recovery/lost-disk-keys.ts:name
      features/storage/failure-domain/consent.ts:crushSettings.consent`,
    ),
    ...of(
      "config-key",
      `microceph/full-ratio/ microceph/holds/in/ microceph/replaced-osd/ ceph/command/primary-affinity.ts:key
      features/lifecycle/recovery/file-system/metadata-pool.ts:key features/protection/backup/sources/bucket-sources.ts:key
      features/protection/backup/sources/bucket-sources.ts:existedKey features/storage/file-systems/file-size-limit.ts:marker`,
    ),
    ...of(
      "local",
      `job/ job-key/ cancelled-job/ adoption/waiting-osds bench/namespace/ bootstrap-unfinished founding-wish recovery
      restore/ceph-records rollback/ceph-records ui.logout.
      node/member/network/detour.ts:keys.elections node/member/network/detour.ts:keys.missed node/member/network/detour.ts:keys.preferred`,
    ),
  ],
  "It records what one host has applied to its own daemons.": of(
    "local",
    `ceph/bound ceph/conf-stale ceph/former-monmap ceph/ingress-addresses ceph/ingress-backends
    ceph/ingress-certificate ceph/ingress-ranks ceph/ingress-s3 ceph/mon-address ceph/mon-decision
    ceph/mon-before-rekey ceph/mon-store-decision ceph/narrowed/ ceph/networks ceph/rebuilt ceph/records-lost ceph/rekey
    ceph/restarts-for-keys ceph/rgw-relay ceph/rgw-relay-token
    control/conf-inputs.ts:key control/services/deployment-record.ts:this.#key`,
  ),
  "It is an observation or the history of the lost cluster, and would be false for the new one.": [
    ...of(
      "entry",
      "lan-name.renamed recycle-bin. snapshot-problem. snapshot-outage snapshot-future. backup.state. backup.restored. backup.origin.",
    ),
    ...of(
      "entry",
      "update.check update.packages mass-change. provisional-hold. former-bin. share-quota. bucket-quota.",
    ),
    "entry exported-share-files",
    "config-key microceph/share-samples/",
    ...of("secret", "page.activity page.removed"),
    ...of("table", "events event_cursors"),
    ...of(
      "local",
      `address-history alerts/ledger crashes/reported crashes/since disks.smart disks.accepted document/lost-edits events/clean
      events/reserved hung-disks/groups members/seen-online rollback/osd-epoch system-disk/failed-at
      features/monitoring/trends/ring.ts:this.#prefix features/storage/capacity/usage-history.ts:key`,
    ),
  ],
};

const listed = [...Object.values(restored), ...Object.values(exempt)].flat();
const inCode = storesInCode();

it("every store is restored when a lost cluster is rebuilt, or is exempt with a reason", () => {
  expect(
    inCode.filter((store) => !listed.includes(store)),
    "Restore these stores through the feature's `savedSettings`, or list them with a reason in this file",
  ).toEqual([]);
});

it("lists each store once, and none that the code no longer has", () => {
  expect(listed.filter((store, index) => !inCode.includes(store) || listed.indexOf(store) < index)).toEqual(
    [],
  );
});
