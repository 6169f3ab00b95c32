// Samba and ganesha as an administrator configures them by hand, to compare our gateways with. They use none of our code.
import { nodeStateDir } from "../../../scripts/lab/layout.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import { passwordOf } from "./smb-client.ts";

export interface ReferenceGateway {
  /** The name of the gateway's Ceph user, of its subvolume and of its directory on the host. */
  readonly name: string;
  readonly host: string;
  readonly fs: string;
  readonly port: number;
  /** Ceph options for the gateway's clients of CephFS, such as `--client-oc=false`. */
  readonly cephArgs?: string;
}

type Server = Pick<ReferenceGateway, "name" | "host" | "port">;

const cephConf = `${nodeStateDir}/conf/ceph.conf`;
const homeOf = (name: string): string => `${nodeStateDir}/by-hand/${name}`;
const aliceId = 1000;

/** The name of the reference Samba's share, and the pseudo path of the reference ganesha's export. */
export const referenceShare = "reference";

/** Starts a Samba with the user alice. Its share is the one that the `smb` module of Ceph 20 writes, without the proxy. */
export async function startReferenceSamba(lab: Lab, gateway: ReferenceGateway): Promise<void> {
  const { name, fs } = gateway;
  const { path, environment } = await prepare(lab, gateway);
  const share = `[${referenceShare}]
    path = ${path}
    vfs objects = acl_xattr ceph_snapshots ceph_new
    acl_xattr:security_acl_name = user.NTACL
    ceph_new:config_file = ${cephConf}
    ceph_new:filesystem = ${fs}
    ceph_new:user_id = ${name}
    read only = no
    kernel share modes = no`;
  await startSamba(lab, gateway, share, environment);
}

/**
 * Starts the Samba of a plain NAS, with the user alice and support for macOS. Its shares are directories of a new ext4
 * file system, which needs root. Returns the directory that contains them.
 */
export async function startPlainSamba(lab: Lab, server: Server, shares = [referenceShare]): Promise<string> {
  const [disk = ""] = await lab.disk(server.host, "2G");
  const root = `${homeOf(server.name)}/ext4`;
  const script = `mkfs.ext4 -q -O ea_inode ${disk}; mkdir -p ${root}; mount ${disk} ${root}; cd ${root}
    install -d -o ${aliceId} -g ${aliceId} "$@"`;
  await lab.run(server.host, ["sh", "-ec", script, "sh", ...shares], minutes(1));
  const sections = shares.map(
    (name) => `[${name}]
    path = ${root}/${name}
    vfs objects = fruit streams_xattr
    fruit:metadata = stream
    fruit:veto_appledouble = no
    read only = no`,
  );
  await startSamba(lab, server, sections.join("\n"));
  return root;
}

async function startSamba(
  lab: Lab,
  server: Server,
  shares: string,
  environment: string[] = [],
): Promise<void> {
  const { name, host, port } = server;
  const home = homeOf(name);
  const config = `[global]
    load printers = no
    printing = bsd
    printcap name = /dev/null
    disable spoolss = yes
    smb ports = ${port}
    private dir = ${home}/private
    lock directory = ${home}/lock
    state directory = ${home}/state
    cache directory = ${home}/cache
    pid directory = ${home}
    ncalrpc dir = ${home}/rpc
    log file = ${home}/log
    ${shares}
  `;
  // The hosts of a lab share their list of users, so alice exists only for this Samba.
  const start = `cd ${home}
    cat >smb.conf
    mkdir private lock state cache
    { cat /etc/passwd; echo alice:x:${aliceId}:${aliceId}::/nonexistent:/bin/false; } >passwd
    { cat /etc/group; echo alice:x:${aliceId}:; } >group
    export LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_PASSWD=$PWD/passwd NSS_WRAPPER_GROUP=$PWD/group LANG=C.UTF-8
    printf '%s\\n' "$0" "$0" | smbpasswd -c $PWD/smb.conf -s -a alice
    smbd --daemon --configfile=$PWD/smb.conf`;
  await lab.run(host, [...environment, "sh", "-ec", start, passwordOf("alice")], { input: config });
  await untilListening(lab, server);
}

/** Starts a ganesha with the settings of `ceph.conf` among ganesha's sample configurations. */
export async function startReferenceGanesha(lab: Lab, gateway: ReferenceGateway): Promise<void> {
  const { name, host, fs, port } = gateway;
  const { home, path, environment } = await prepare(lab, gateway);
  const config = `
    NFS_CORE_PARAM {
      Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; Protocols = 4; NFS_Port = ${port};
      Allow_Set_Io_Flusher_Fail = true;
    }
    NFSv4 { Delegations = false; Graceless = true; RecoveryRoot = "${home}"; }
    NFS_KRB5 { Active_krb5 = false; }
    MDCACHE { Dir_Chunk = 0; }
    EXPORT {
      Export_Id = 1; Path = "${path}"; Pseudo = "/${referenceShare}"; Protocols = 4; Transports = TCP;
      Access_Type = RW; Attr_Expiration_Time = 0;
      FSAL { Name = CEPH; User_Id = "${name}"; Filesystem = "${fs}"; }
    }
  `;
  const start = `cd ${home}; cat >ganesha.conf; ganesha.nfsd -f $PWD/ganesha.conf -p $PWD/pid -L $PWD/log`;
  await lab.run(host, [...environment, "sh", "-ec", start], { input: config });
  await untilListening(lab, gateway);
}

/** Creates the gateway's directory, Ceph user and subvolume. */
async function prepare(
  lab: Lab,
  { name, host, fs, cephArgs = "" }: ReferenceGateway,
): Promise<{ home: string; path: string; environment: string[] }> {
  const home = homeOf(name);
  const script = `mkdir -p ${home}
    ceph fs authorize ${fs} client.${name} / rw >${home}/keyring
    ceph fs subvolume create ${fs} ${name} --uid ${aliceId} --gid ${aliceId} --mode 777
    ceph fs subvolume getpath ${fs} ${name}`;
  const path = (await lab.run(host, ["sh", "-ec", script], minutes(2))).trim();
  const environment = [
    "env",
    `CEPH_CONF=${cephConf}`,
    `CEPH_KEYRING=${home}/keyring`,
    `CEPH_ARGS=${cephArgs}`,
  ];
  return { home, path, environment };
}

async function untilListening(lab: Lab, { name, host, port }: Server): Promise<void> {
  await lab.waitFor(
    `${name} to listen`,
    async (note) => {
      note((await lab.exec(host, ["tail", "-n", "30", `${homeOf(name)}/log`])).stdout);
      return (await lab.run(host, ["ss", "-Hltn", `sport = :${port}`])) !== "";
    },
    { deadlineMs: 30_000 },
  );
}
