import { type CliCommand, type CommandBuilder, command } from "#cli/command.ts";
import { imageSize } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import type { Session } from "#cli/session.ts";
import type { ClientKind, ClientRow, Connection, ConnectRequest, Disconnection } from "./contract.ts";

type Options = Partial<Omit<ConnectRequest, "kind" | "name" | "newer_key">> & { readonly newerKey?: true };

const fsOption = [
  "--fs <name>",
  'existing file system (default: the cluster\'s only file system, preferring one without shares, or a new one named "files"); if you name a file system with shares, the key reaches those shares',
] as const;
const narrowOption = [
  "--narrow",
  "keep the key away from all shares, even with --fs; an existing client gets a separate folder instead of its present files",
] as const;
const folderOption = [
  "--folder <name>",
  "confine the client to the directory /volumes/NAME (default: the client's kind and name, such as proxmox-pve)",
] as const;
const poolOption = [
  "--pool <name>",
  "existing RBD pool (default: a new pool named after the client's kind and name, such as proxmox-pve)",
] as const;

const shells: Readonly<Record<ClientKind, string>> = {
  linux: "a root shell on the client",
  libvirt: "a root shell on the libvirt host",
  proxmox: "a root shell on one node of the Proxmox cluster",
  incus: "a root shell on the Incus or LXD host",
  kubernetes: "a shell in which kubectl administers the Kubernetes cluster",
};

function kindCommand(kind: ClientKind, description: string): CommandBuilder<[string], { newerKey?: true }> {
  return command(`connect ${kind}`, description)
    .argument("<name>", "a name for the client: lowercase letters, digits and '-'")
    .option("--newer-key", "use the key type aes256k; the client needs Linux 7.0 and Ceph 19.2.6 or 20.2.4");
}

const connect =
  (kind: ClientKind) =>
  async (session: Session, name: string, { newerKey, ...storage }: Options): Promise<void> => {
    const { fs, folder, mount, pool, image, size, narrow } = storage;
    const request = { kind, name, fs, folder, mount, pool, image, size, narrow, newer_key: newerKey };
    const connection = await session.client.connectClient(request);
    // Standard output carries only the script, so it can be piped to ssh.
    if (session.format === "table") session.tell(connection, introduction);
    await session.printDetails(connection, scriptText);
  };

export const commands: CliCommand[] = [
  command("connect", "Give a machine outside the cluster a key and a setup script"),

  kindCommand(
    "linux",
    "Mount a file system and map an image on a Linux machine; if you give options for just one of the two, the other is not set up",
  )
    .option(...fsOption)
    .option(
      "--folder <name>",
      "confine the client to /volumes/NAME (default: the whole file system, or /volumes/files if the file system holds shares)",
    )
    .option(...narrowOption)
    .option(
      "--mount <path>",
      "mount point on the client (default: /mnt/FS, or /mnt/files for the folder /volumes/files next to shares)",
    )
    .option(
      "--pool <name>",
      'existing pool that holds the image (default: the pool "images", which is created if it is missing)',
    )
    .option(
      "--image <name>",
      "image to map (default: an image named after the client; if that image is missing, it is created with a size of 10GiB)",
    )
    .option("--size <size>", "create the image with this size, such as 50GiB", imageSize)
    .run(connect("linux")),

  kindCommand("libvirt", "Add an RBD storage pool to a libvirt host")
    .option(...poolOption)
    .run(connect("libvirt")),

  kindCommand(
    "proxmox",
    "Add RBD and CephFS storage to Proxmox VE; if you give options for just one of the two, such as --pool or --fs, the other is not added",
  )
    .option(...poolOption)
    .option(...fsOption)
    .option(...folderOption)
    .option(...narrowOption)
    .run(connect("proxmox")),

  kindCommand("incus", "Add an RBD storage pool to Incus or LXD, or a CephFS pool with --fs or --folder")
    .option(...poolOption)
    .option(...fsOption)
    .option(...folderOption)
    .option(...narrowOption)
    .run(connect("incus")),

  kindCommand(
    "kubernetes",
    "Add ceph-csi storage classes for RBD and CephFS; if you give options for just one of the two, such as --pool or --fs, the other is not added",
  )
    .option(...poolOption)
    .option(...fsOption)
    .option(...folderOption)
    .option(...narrowOption)
    .run(connect("kubernetes")),

  command(
    "connect list",
    "List the clients, their storage, and how many of the current monitor addresses each client knows",
  ).list(({ client, print }) => print(client.connectedClients(), clientTable)),

  command("connect remove", "Revoke a client's key and print the commands that undo its setup; data is kept")
    .argument("<name>")
    .option("--dry-run", "print the commands that undo the setup on the client, without revoking its key")
    .option("--force", "revoke the key even though the client is connected")
    .run(async ({ client, format, print, tell }, name, { dryRun, force }) => {
      const disconnection = await client.disconnectClient({ name, dry_run: dryRun, force });
      if (format === "table") tell(disconnection, removalText);
      await print(disconnection, scriptText);
    }),
];

function scriptText({ script }: { readonly script: readonly string[] }): string {
  return `${script.join("\n")}\n`;
}

function introduction(connection: Connection): string {
  const { kind, name, notes, older_key: olderKey } = connection;
  return [
    ...notes,
    `${name} may use ${storageOf(connection).join(" and ")}.`,
    ...(olderKey
      ? []
      : ["The client's key has the newer type (aes256k), which needs Linux 7.0 and Ceph 19.2.6 or 20.2.4."]),
    `Paste the following setup script into ${shells[kind]}. The script contains the client's secret key.`,
    "\n",
  ].join("\n");
}

function removalText({ name, removed }: Disconnection): string {
  return removed
    ? `Revoked the key of ${name}. Its files and images are kept.\nTo undo the setup on the client, paste the following script there.\n\n`
    : `Nothing was changed. Paste the following script on the client to undo its setup, then run: microceph connect remove ${name}\n\n`;
}

function storageOf({ fs, folder, pool, image }: ClientRow): string[] {
  return [
    ...(fs === null ? [] : [folder === null ? `file system ${fs}` : `folder ${fs}:/volumes/${folder}`]),
    ...(pool === null ? [] : [image === null ? `pool ${pool}` : `image ${pool}/${image}`]),
  ];
}

function clientTable(clients: readonly ClientRow[]): Table {
  return {
    header: ["NAME", "KIND", "CEPH USER", "STORAGE", "KNOWN MONITORS"],
    rows: clients.map((client) => [
      client.name,
      client.kind,
      client.entity,
      [...storageOf(client), ...(client.reachable_shares ?? []).map((name) => `share ${name}`)].join(", "),
      `${client.known_monitors} of ${client.monitors}`,
    ]),
  };
}
