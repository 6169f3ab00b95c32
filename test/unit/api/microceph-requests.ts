// Every flag of MicroCeph's commands and every field of its requests at commit 9c670dab, with what it does here.

/**
 * An object is what reaches the handlers, with `forwardedTo` for another member, and
 * `waitSeconds` for the first wait for a job. `prints` changes only the output. Any
 * other text gives the reason why a flag or field changes nothing, or is refused.
 */
export type Effect =
  Readonly<Record<string, unknown>> | "prints" | `no effect: ${string}` | `refused: ${string}`;

/** A command line or a call with its body, and the effect of each addition to it. A field is written as JSON. */
export type Row = readonly [request: string, additions: Readonly<Record<string, Effect>>];

const token = "t".repeat(20);
const fsid = "00000000-1111-2222-3333-444444444444";
const toN2 = { forwardedTo: "n2" };
const onN2 = { targets: ["n2"] };
const match = "eq(@type,'sata')";
const confirm = "--yes-i-really-mean-it";
const waits: Effect = "no effect: the request always waits for its result";
const resumes: Effect = "no effect: an interrupted bootstrap resumes by itself";
const placesDaemons: Effect = "no effect: the cluster decides which daemons run on a member";
const differsFromPath: Effect = "refused: it differs from the path";
const networks = {
  "--public-network 10.0.0.0/24": { publicNetwork: "10.0.0.0/24" },
  "--cluster-network 10.1.0.0/24": { clusterNetwork: "10.1.0.0/24" },
};
const host = {
  "--microceph-ip 10.0.0.1": { microcephIp: "10.0.0.1" },
  "--availability-zone east": { availabilityZone: "east" },
};
const maintenance = {
  "--dry-run": { dry_run: true },
  "--check-only": { check_only: true },
  "--ignore-check": { ignore_check: true },
};
const subvolume = {
  "--dir-path /a": { volume: "home", dir_path: "/a" },
  "--subvolume s": { subvolume: "s" },
  "--subvolume s --subvolumegroup g": { subvolume: "s", subvolume_group: "g" },
  "--dir-path /a --subvolume s": { dir_path: "/a", subvolume: "s" },
};
const services = ["mon", "mgr", "mds", "rbd-mirror", "cephfs-mirror"];
const pairFlags = "--ssl-certificate Y2VydA== --ssl-private-key a2V5";
const pair = { ssl_certificate: "Y2VydA==", ssl_private_key: "a2V5" };
const restarts: Effect = "no effect: a gateway always restarts with its new certificate";
/** The field `payload`, which holds JSON in a string. */
const payload = (settings: object): string => `"payload":${JSON.stringify(JSON.stringify(settings))}`;

export const requests: readonly Row[] = [
  [
    "log get-level",
    {
      "--debug": "prints",
      "-d": "prints",
      "--verbose": "prints",
      "-v": "prints",
      "--help": "prints",
      "-h": "prints",
    },
  ],
  [
    "waitready",
    {
      "--timeout 9": "no effect: it only limits the wait",
      "--timeout 0": "no effect: it is the default",
      "--storage": { storage: true },
    },
  ],
  [
    "cluster bootstrap",
    {
      ...host,
      ...networks,
      "--mon-ip 10.0.0.1": { monIp: "10.0.0.1" },
      "--default-cipher aes": { defaultCipher: "aes" },
      "--v2-only": { v2Only: true },
      "--defer-ceph": { deferCeph: true },
    },
  ],
  [
    "cluster bootstrap-ceph",
    {
      "--target n2": toN2,
      "--mon-ip 10.0.0.1": { mon_ip: "10.0.0.1" },
      "--public-network 10.0.0.0/24": { public_network: "10.0.0.0/24" },
      "--cluster-network 10.1.0.0/24": { cluster_network: "10.1.0.0/24" },
      "--default-cipher aes": { default_cipher: "aes" },
      "--v2-only": { v2_only: true },
      "--availability-zone east": { availability_zone: "east" },
      "--force": resumes,
    },
  ],
  [
    `cluster adopt - --fsid ${fsid} --mon-hosts 10.0.0.7`,
    {
      ...host,
      ...networks,
      "--mon-hosts 10.0.0.8": { fsid, monHosts: "10.0.0.7,10.0.0.8" },
    },
  ],
  ["cluster add n4", { "--timeout 5m": { expire_after: 300 }, "-t 1h30m": { expire_after: 5400 } }],
  [`cluster join ${token}`, { ...host, "--defer-ceph": placesDaemons }],
  [
    "cluster list",
    { "--format csv": "prints", "-f json": "prints", "-f yaml": "prints", "-f compact": "prints" },
  ],
  ["cluster remove n2", { "--force": { force: true }, "-f": { force: true } }],
  ["cluster export siteb", { "--json": "prints" }],
  [
    "cluster maintenance enter n2",
    {
      ...maintenance,
      "--force": { force: true },
      "--set-noout=False": { set_noout: false },
      "--stop-osds": { stop_osds: true },
    },
  ],
  ["cluster maintenance enter", { "--stop-osds n2": { node: "n2", stop_osds: true } }],
  ["cluster maintenance exit n2", maintenance],
  ...["set cluster_network 10.1.0.0/24", "reset cluster_network"].map(
    (words): Row => [
      `cluster config ${words}`,
      {
        "--wait": { waitSeconds: 1 },
        "--skip-restart": { skip_restart: true },
      },
    ],
  ),
  ["client config set", { "--wait rbd_cache true": { key: "rbd_cache", value: "true" } }],
  [
    "client config set rbd_cache true",
    { "--target n2": { host: "n2" }, "--target *": "no effect: it is the default", "--wait=false": waits },
  ],
  [
    "client config reset rbd_cache",
    { [confirm]: { key: "rbd_cache", host: "*" }, [`${confirm} --target n2`]: { host: "n2" } },
  ],
  [`client config reset rbd_cache ${confirm}`, { "--wait=false": waits }],
  ["client config get rbd_cache", { "--target n2": "prints" }],
  ["client config list", { "--target n2": "prints" }],
  ["disk list", { "--json": "prints", "--host-only": "prints" }],
  [
    "disk add",
    { "--all-available": { all_available: true }, [`--osd-match ${match}`]: { osd_match: match } },
  ],
  [
    "disk add /dev/sdb",
    {
      "--wipe": { wipe: true },
      "--wipe=true": { wipe: true },
      "--wipe --wipe=false": "no effect: the last value counts",
      "--wipe=maybe": "refused: it is neither true nor false",
      "--encrypt": { encrypt: true },
      "--wal-device /dev/sdc": { waldev: "/dev/sdc" },
      "--wal-device /dev/sdc --wal-wipe": { walwipe: true },
      "--wal-device /dev/sdc --wal-encrypt": { walencrypt: true },
      "--db-device /dev/sdc": { dbdev: "/dev/sdc" },
      "--db-device /dev/sdc --db-wipe": { dbwipe: true },
      "--db-device /dev/sdc --db-encrypt": { dbencrypt: true },
    },
  ],
  [
    `disk add --osd-match ${match}`,
    {
      [`--wal-match ${match} --wal-size 1GiB`]: { wal_match: match, wal_size: "1GiB" },
      [`--db-match ${match} --db-size 1GiB`]: { db_match: match, db_size: "1GiB" },
      "--dry-run": { dry_run: true },
    },
  ],
  [`disk add --osd-match ${match} --dry-run`, { "--json": "prints" }],
  [
    "disk remove osd.1",
    {
      "--timeout=300": "no effect: it only limits the wait",
      "--bypass-safety-checks": { bypass_safety_checks: true },
      "--bypass-safety-checks=false": "no effect: it is the default",
      "--confirm-failure-domain-downgrade": { confirm_crush_downgrade: true },
      "--prohibit-crush-scaledown": { prohibit_crush_scaledown: true },
    },
  ],
  ...services.flatMap((service): Row[] => [
    [`enable ${service}`, { "--target n2": onN2, "--wait=false": { waitSeconds: 0 } }],
    [`disable ${service}`, { "--target n2": onN2 }],
  ]),
  [
    "enable rgw",
    {
      "--target n2": onN2,
      "--wait=false": { waitSeconds: 0 },
      "--bind-address 10.0.0.1": { bind_address: "10.0.0.1" },
      "--bind-address=": "refused: an unset variable must not open all addresses",
      "--port 8080": { port: 8080 },
      [pairFlags]: pair,
      [`${pairFlags} --ssl-port 8443`]: { ssl_port: 8443 },
    },
  ],
  ["disable rgw", { "--target n2": onN2 }],
  [`certificate set rgw ${pairFlags}`, { "--target n2": { node: "n2" }, "--restart": restarts }],
  [
    "enable nfs --cluster-id files",
    {
      "--target n2": onN2,
      "--wait=false": { waitSeconds: 0 },
      "--bind-address 10.0.0.1": { bind_address: "10.0.0.1" },
      "--bind-port 2051": { bind_port: 2051 },
      "--v4-min-version 2": { v4_min_version: 2 },
    },
  ],
  ["disable nfs", { "--cluster-id files": { cluster_id: "files" }, "--cluster-id files --target n2": onN2 }],
  [
    "pool set-rf",
    { "--size 2 data logs": { size: 2, pools: ["data", "logs"] }, "--size 1": "refused: it names no pool" },
  ],
  ["remote import siteb dG9rZW4=", { "--local-name sitea": { local_name: "sitea" } }],
  ["remote list", { "--json": "prints" }],
  ["replication enable rbd images", { "--remote siteb": { remote: "siteb" } }],
  [
    "replication enable rbd images/one --remote siteb",
    { "--type snapshot": { type: "snapshot" }, "--type snapshot --schedule 2h": { schedule: "2h" } },
  ],
  ["replication enable rbd images --remote siteb", { "--skip-auto-enable": { skip_auto_enable: true } }],
  ["replication configure rbd images/one", { "--schedule 2h": { schedule: "2h" } }],
  ["replication disable rbd images", { "--force": { confirmed: true } }],
  ["replication list rbd", { "--pool images": { pool: "images" }, "--json": "prints" }],
  ["replication status rbd images", { "--json": "prints" }],
  ["replication enable cephfs --volume home --remote siteb", subvolume],
  ["replication disable cephfs --volume home", { ...subvolume, "--force": { force: true } }],
  ["replication list cephfs", { "--json": "prints" }],
  ["replication status cephfs home", { "--json": "prints" }],
  [
    "replication promote",
    { "--remote east": { remote: "east", force: false }, [`--remote east ${confirm}`]: { force: true } },
  ],
  [
    "replication demote",
    {
      "--remote east": "refused: it needs the confirmation",
      "--remote rbd": "refused: it needs the confirmation",
      [`--remote east ${confirm}=false`]: "refused: it needs the confirmation",
      [`--remote east ${confirm}`]: { remote: "east" },
      "rbd --remote east": { remote: "east" },
    },
  ],

  [
    'POST /core/control {"bootstrap":true}',
    {
      '"name":"n9"': "refused: it is not this node's name",
      '"address":"10.0.0.1:7443"': { microcephIp: "10.0.0.1" },
      '"config":{"MonIp":"10.0.0.1"}': { monIp: "10.0.0.1" },
      '"config":{"PublicNet":"10.0.0.0/24"}': { publicNetwork: "10.0.0.0/24" },
      '"config":{"ClusterNet":"10.1.0.0/24"}': { clusterNetwork: "10.1.0.0/24" },
      '"config":{"AvailabilityZone":"east"}': { availabilityZone: "east" },
      '"config":{"DefaultCipher":"aes"}': { defaultCipher: "aes" },
      '"config":{"V2Only":"True"}': { v2Only: true },
      '"config":{"V2Only":"perhaps"}': "refused: it is neither true nor false",
      '"config":{"DeferCeph":"1"}': { deferCeph: true },
      [`"config":{"AdoptFSID":"${fsid}","AdoptMonHosts":"10.0.0.7","AdoptAdminKey":"k"}`]: {
        fsid,
        monHosts: "10.0.0.7",
        adminKey: "k",
      },
      [`"config":{"AdoptFSID":"${fsid}","AdoptMonHosts":"10.0.0.7","AdoptAdminKey":"k","DefaultCipher":"aes"}`]:
        "refused: an adopted Ceph keeps its keys",
    },
  ],
  [
    `POST /core/control {"join_token":"${token}"}`,
    {
      '"address":"10.0.0.2:7443"': { token, microcephIp: "10.0.0.2" },
      '"config":{"AvailabilityZone":"east"}': { availabilityZone: "east" },
      '"config":{"DeferCeph":"true"}': placesDaemons,
      '"config":{"DefaultCipher":"aes"}': "refused: the cluster has its keys already",
    },
  ],
  [
    'POST /core/control/tokens {"name":"n4"}',
    { '"expire_after":60000000000': { name: "n4", expire_after: 60 } },
  ],
  [
    "PUT /1.0/ceph/bootstrap {}",
    {
      '"target":"n1"': { target: "n1" },
      '"mon_ip":"10.0.0.1"': { mon_ip: "10.0.0.1" },
      '"public_network":"10.0.0.0/24"': { public_network: "10.0.0.0/24" },
      '"cluster_network":"10.1.0.0/24"': { cluster_network: "10.1.0.0/24" },
      '"default_cipher":"aes"': { default_cipher: "aes" },
      '"v2_only":true': { v2_only: true },
      '"availability_zone":"east"': { availability_zone: "east" },
      '"force":true': { force: true },
    },
  ],
  [
    'PUT /1.0/placement {"mode":"reconcile"}',
    {
      '"members":{"n1":{"rgw":true}}': "refused: it must be an object",
      '"members":{"n1":{"rgw":{"enabled":true,"ssl":true,"port":81,"ssl_port":444}}}': {
        members: { n1: { rgw: { enabled: true, ssl: true, port: 81, ssl_port: 444 } } },
      },
      [`"members":${JSON.stringify({ n1: { rgw: { enabled: true, ssl: true, ...pair } } })}`]: {
        members: { n1: { rgw: pair } },
      },
      '"members":{"n1":{"control":true}}': { members: { n1: { control: true } } },
      '"members":{"n1":{"storage_eligible":false,"nfs":null}}': {
        members: { n1: { storage_eligible: false } },
      },
      '"members":{"n1":{"nfs":[{"group_id":"a","bind_address":"10.0.0.1"}]}}': {
        members: { n1: { nfs: [{ group_id: "a", bind_address: "10.0.0.1" }] } },
      },
    },
  ],
  [
    'POST /1.0/disks {"path":["/dev/sdb"],"waldev":null,"dbdev":null}',
    {
      '"wipe":true,"encrypt":true': { path: ["/dev/sdb"], wipe: true, encrypt: true },
      '"waldev":"/dev/sdc","walwipe":true,"walencrypt":true': {
        waldev: "/dev/sdc",
        walwipe: true,
        walencrypt: true,
      },
      '"dbdev":"/dev/sdc","dbwipe":true,"dbencrypt":true': {
        dbdev: "/dev/sdc",
        dbwipe: true,
        dbencrypt: true,
      },
    },
  ],
  [
    'POST /1.0/disks {"path":null}',
    {
      [`"osd_match":"${match}","dry_run":true`]: { osd_match: match, dry_run: true },
      [`"osd_match":"${match}","wal_match":"${match}","wal_size":"1GiB"`]: {
        wal_match: match,
        wal_size: "1GiB",
      },
      [`"osd_match":"${match}","db_match":"${match}","db_size":"1GiB"`]: { db_match: match, db_size: "1GiB" },
    },
  ],
  [
    'DELETE /1.0/disks/1 {"osdid":1}',
    {
      '"osdid":2': differsFromPath,
      '"bypass_safety":true': { bypass_safety_checks: true },
      '"confirm_downgrade":true': { confirm_crush_downgrade: true },
      '"prohibit_crush_scaledown":true': { prohibit_crush_scaledown: true },
      '"timeout":300': "no effect: a removal continues until the data has moved",
    },
  ],
  ...services.map(
    (service): Row => [
      `PUT /1.0/services/${service} {"name":"${service}","payload":""}`,
      {
        '"name":"rgw"': differsFromPath,
        '"bool":false': waits,
        '"payload":"{\\"unknown\\":1}"': "refused: the service has no settings",
      },
    ],
  ),
  [
    'PUT /1.0/services/rgw {"name":"rgw","payload":""}',
    {
      '"bool":false': waits,
      [payload({ BindAddress: "", Port: 0, SSLPort: 443, SSL: null })]:
        "no effect: these are the client's defaults",
      [payload({ BindAddress: "10.0.0.1" })]: { bind_address: "10.0.0.1" },
      [payload({ Port: 8080, SSL: false })]: { port: 8080, ssl: false },
      [payload({ SSLPort: 443, SSL: true })]: { ssl_port: 443, ssl: true },
      [payload({ SSLCertificate: pair.ssl_certificate, SSLPrivateKey: pair.ssl_private_key })]: pair,
    },
  ],
  [
    'PUT /1.0/services/rgw?target=n2 {"name":"rgw","payload":""}',
    { [payload({ Port: 81 })]: { ...onN2, port: 81 } },
  ],
  [`PUT /1.0/certificates/rgw ${JSON.stringify(pair)}`, { '"restart":true': restarts }],
  [
    `PUT /1.0/services/nfs?target=n2 {"name":"nfs",${payload({ cluster_id: "files" })}}`,
    {
      [payload({ cluster_id: "files", v4_min_version: 0 })]: {
        ...onN2,
        cluster_id: "files",
        v4_min_version: 0,
      },
      [payload({ cluster_id: "files", bind_address: "10.0.0.1", bind_port: 2051 })]: {
        bind_address: "10.0.0.1",
        bind_port: 2051,
      },
    },
  ],
  ["DELETE /1.0/services/nfs {}", { '"cluster_id":"files"': { cluster_id: "files" } }],
  [
    "GET /1.0/configs {}",
    {
      '"key":"unset_option"': "prints",
      '"key":"","value":"","wait":false,"skip_restart":false': "no effect: an empty key lists all",
    },
  ],
  [
    'PUT /1.0/configs {"key":"cluster_network"}',
    {
      '"value":"10.1.0.0/24","skip_restart":true': {
        key: "cluster_network",
        value: "10.1.0.0/24",
        skip_restart: true,
      },
      '"value":"10.1.0.0/24","wait":false': { wait: false },
    },
  ],
  [
    'DELETE /1.0/configs {"key":"cluster_network"}',
    {
      '"value":""': "no effect: a reset has no value",
      '"wait":false': { wait: false },
      '"skip_restart":true': { skip_restart: true },
    },
  ],
  [
    "GET /1.0/client/configs {}",
    {
      '"host":"n2"': "prints",
      '"host":"*","key":"","value":"","wait":false': "no effect: it lists all hosts",
    },
  ],
  [
    'PUT /1.0/client/configs/rbd_cache {"key":"rbd_cache","value":"true"}',
    {
      '"key":"rbd_cache_size"': differsFromPath,
      '"value":"false","host":"n2"': { key: "rbd_cache", value: "false", host: "n2" },
      '"wait":false': { wait: false },
    },
  ],
  [
    'DELETE /1.0/client/configs/rbd_cache {"key":"rbd_cache"}',
    {
      '"key":"rbd_cache_size"': differsFromPath,
      '"host":"n2"': { key: "rbd_cache", host: "n2" },
      '"value":"","wait":false': waits,
    },
  ],
  [
    'PUT /1.0/ops/maintenance/n2 {"status":"maintenance"}',
    {
      '"status":"non-maintenance"': { status: "non-maintenance" },
      '"dry_run":true': { dry_run: true },
      '"check_only":true': { check_only: true },
      '"ignore_check":true': { ignore_check: true },
      '"force":true,"set_noout":false,"stop_osds":true': { force: true, set_noout: false, stop_osds: true },
    },
  ],
  [
    'PUT /1.0/pools-op {"pools":["data"],"size":3}',
    {
      '"pools":["logs"],"size":2': { pools: ["logs"], size: 2 },
      '"set_default":true': { set_default: true },
    },
  ],
  ["PUT /1.0/microceph/configs/log-level {}", { '"level":"debug"': { level: "debug" } }],
  [
    "GET /1.0/cluster {}",
    { '"remote_name":"siteb"': "no effect: the reply lists the members, as the charm expects" },
  ],
  [
    "PUT /1.0/client/remotes/siteb {}",
    { '"name":"siteb","local_name":"sitea","config":{},"render_only":false': "refused: the route is absent" },
  ],
  [
    "POST /1.0/services/restart {}",
    { '"service":"mon","location":"","group_id":"","info":""': "refused: the route is absent" },
  ],
  ["PUT /1.0/ops/replication/rbd/images {}", { '"source_pool":"images"': "refused: the route is absent" }],
  ["PUT /1.0/ops/replication/cephfs/home {}", { '"volume":"home"': "refused: the route is absent" }],
];
