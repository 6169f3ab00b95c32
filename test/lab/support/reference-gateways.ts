// The Samba and the ganesha of a plain NAS, to compare our gateways with. They use none of our code.
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import { passwordOf } from "./smb-client.ts";

interface Server {
  /** The name of the server's directory on the host. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

const homeOf = (name: string): string => `${nodeStateDir}/by-hand/${name}`;
const aliceId = 1000;

/** The default name of the Samba's share. */
export const referenceShare = "reference";

/**
 * Starts the Samba of a plain NAS, with the user alice and support for macOS. Its shares are directories of a new ext4
 * file system, which needs root. Returns the directory that contains them.
 * @param options.syncing a share that stores every write before it answers
 * @param options.parameters further lines for each share
 * @param options.encrypts whether it encrypts for every client that supports it, as our gateway does
 * @param options.environment further variables for smbd, as NAME=VALUE
 */
export async function startPlainSamba(
  lab: Lab,
  server: Server,
  shares = [referenceShare],
  options: {
    readonly disk?: string;
    readonly syncing?: string;
    readonly parameters?: string;
    readonly encrypts?: boolean;
    readonly environment?: string;
  } = {},
): Promise<string> {
  const disk = options.disk ?? (await lab.disk(server.host, "2G"))[0];
  const root = `${homeOf(server.name)}/ext4`;
  const script = `mkfs.ext4 -q -O ea_inode -E lazy_itable_init=0 ${disk}; mkdir -p ${root}; mount ${disk} ${root}; cd ${root}
    install -d -o ${aliceId} -g ${aliceId} "$@"`;
  await lab.run(server.host, ["sh", "-ec", script, "sh", ...shares], minutes(1));
  const sections = shares.map(
    (name) => `[${name}]
    path = ${root}/${name}
    vfs objects = fruit streams_xattr
    fruit:metadata = stream
    fruit:veto_appledouble = no
    sync always = ${name === options.syncing ? "yes" : "no"}
    read only = no
    server smb encrypt = ${options.encrypts ? "desired" : "default"}
    ${options.parameters ?? ""}`,
  );
  await startSamba(lab, server, sections.join("\n"), options.environment);
  return root;
}

async function startSamba(lab: Lab, server: Server, shares: string, environment = ""): Promise<void> {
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
    ${environment} smbd --daemon --configfile=$PWD/smb.conf`;
  await lab.run(host, ["sh", "-ec", start, passwordOf("alice")], { input: config });
  await untilListening(lab, server);
}

/** Starts a ganesha that exports a local directory as `/NAME`. */
export async function startPlainGanesha(
  lab: Lab,
  server: Server,
  directory: string,
  name: string,
): Promise<void> {
  const home = homeOf(server.name);
  const config = `
    NFS_CORE_PARAM {
      Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; Protocols = 4; NFS_Port = ${server.port};
      Allow_Set_Io_Flusher_Fail = true;
    }
    NFSv4 { Delegations = false; Graceless = true; RecoveryRoot = "${home}"; }
    NFS_KRB5 { Active_krb5 = false; }
    EXPORT {
      Export_Id = 1; Path = "${directory}"; Pseudo = "/${name}"; Protocols = 4; Transports = TCP; Access_Type = RW;
      FSAL { Name = VFS; }
    }
  `;
  const start = `mkdir -p ${home}; cd ${home}; cat >ganesha.conf; ganesha.nfsd -f $PWD/ganesha.conf -p $PWD/pid -L $PWD/log`;
  await lab.run(server.host, ["sh", "-ec", start], { input: config });
  await untilListening(lab, server);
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
