import { Laptop, Plug, ScrollText, ShieldCheck, Unplug } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ClientKind, ClientRow, Connection } from "#features/access/connect/contract.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { type Report, useAnswer } from "../hooks.ts";
import { DialogButton, Menu } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Choice, Field, type Fields, Select } from "../kit/form.tsx";
import { ConfirmDialog, type Ending, FormDialog } from "../kit/form-dialog.tsx";
import { Badge, Card, Details, Empty, Lines, Notice, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { typedSize } from "../model/words.ts";
import { linkTo } from "../router.ts";
import { Overcommit } from "./overcommit.tsx";
import { ShareSessions } from "./share-sessions.tsx";

const kinds: Readonly<Record<ClientKind, { title: string; gets: string; shell: string }>> = {
  linux: {
    title: "Linux",
    gets: "The client mounts a folder or a virtual disk.",
    shell: "a root shell on the client",
  },
  proxmox: {
    title: "Proxmox VE",
    gets: "Proxmox gets storage for virtual disks, and for ISO images and backups.",
    shell: "a root shell on one node of the Proxmox cluster",
  },
  libvirt: {
    title: "libvirt",
    gets: "The libvirt host gets storage for virtual disks.",
    shell: "a root shell on the libvirt host",
  },
  incus: {
    title: "Incus",
    gets: "Incus gets storage for its instances.",
    shell: "a root shell on the Incus host",
  },
  kubernetes: {
    title: "Kubernetes",
    gets: "Kubernetes gets storage classes for block and file volumes.",
    shell: "a shell in which kubectl administers the Kubernetes cluster",
  },
};

export function Clients(): VNode {
  const answer = useAnswer(() => call("connectedClients", {}), 10);
  const connect = (
    <DialogButton label="Connect a client" icon={Plug} tone="primary">
      <Connect />
    </DialogButton>
  );
  return (
    <View
      title="Clients"
      lead="Who is connected to your shares, and which servers use the cluster directly."
      actions={(answer.value?.length ?? 0) > 0 && connect}
    >
      <ShareSessions />
      <Card title="Servers with direct access">
        <Shown answer={answer}>{(clients) => <ClientTable clients={clients} connect={connect} />}</Shown>
      </Card>
      <p class="quiet">
        For Windows, macOS and phones, use a <a href={linkTo("shares")}>share</a>. For backup programs that
        speak S3, use a <a href={linkTo("buckets")}>bucket</a>.
      </p>
    </View>
  );
}

function ClientTable({
  clients,
  connect,
}: {
  readonly clients: readonly ClientRow[];
  readonly connect: VNode;
}): VNode {
  return (
    <Table
      label="Servers with direct access"
      textOf={({ name }) => name}
      rows={clients}
      keyOf={({ name }) => name}
      empty={
        <Empty icon={Laptop} title="No server has direct access yet" action={connect}>
          Choose Linux, Proxmox, libvirt, Incus or Kubernetes. The cluster creates the storage and a key, and
          gives you commands to paste on that machine.
        </Empty>
      }
      columns={[
        {
          title: "Name",
          cell: ({ name, kind }) => [<b key="name">{name}</b>, <small key="kind">{kinds[kind].title}</small>],
        },
        { title: "May use", cell: (client) => <Storage client={client} /> },
        { title: "Setup", cell: (client) => <SetupState client={client} /> },
      ]}
      actions={(client) => (
        <>
          <DialogButton label="Show setup" name={`Show setup of ${client.name}`} icon={ScrollText}>
            <ShowSetup client={client} />
          </DialogButton>
          <Menu label={`Actions for ${client.name}`}>
            {client.fs !== null && !client.confined && (
              <DialogButton label="Keep away from shares" icon={ShieldCheck}>
                <Narrow client={client} />
              </DialogButton>
            )}
            <DialogButton label="Disconnect" icon={Unplug} tone="danger">
              <Disconnect name={client.name} />
            </DialogButton>
          </Menu>
        </>
      )}
    />
  );
}

function Storage({ client }: { readonly client: ClientRow }): VNode {
  const { reachable_shares: shares = [] } = client;
  return (
    <>
      {storageText(client)}
      {shares.length > 0 && (
        <small>
          <Badge tone="warning">Reaches shares</Badge> The client can read and change {shares.join(", ")}{" "}
          without a password.
        </small>
      )}
    </>
  );
}

function storageText({ fs, folder, pool, image }: ClientRow): string {
  const files = folder === null ? `All files of “${fs}”` : `The folder “${folder}”`;
  const disks = image === null ? `Virtual disks in “${pool}”` : `The virtual disk “${image}”`;
  return [fs && files, pool && disks].filter(Boolean).join(" · ");
}

function SetupState({ client: { known_monitors: known, monitors } }: { readonly client: ClientRow }): VNode {
  if (known >= monitors) return <Badge tone="ok">Up to date</Badge>;
  return (
    <>
      <Badge tone={known === 0 ? "error" : "warning"}>Outdated</Badge>
      <small>
        The client knows {known} of the cluster's {monitors} addresses. Paste the setup commands on the client
        again.
      </small>
    </>
  );
}

type LinuxStorage = "files" | "disk";

export function Connect({ initial = "files" }: { readonly initial?: LinuxStorage }): VNode {
  const [kind, setKind] = useState<ClientKind>("linux");
  const [storage, setStorage] = useState(initial);
  const [gibibytes, setGibibytes] = useState("10");
  const diskBytes = typedSize(gibibytes) ?? typedSize(`${gibibytes.trim()} GiB`);
  const fileSystems = useAnswer(() => call("fileSystems", {}), 60).value ?? [];
  const shares = useAnswer(() => call("shares", {}), 60).value;
  const hasFiles = kind === "linux" ? storage === "files" : kind === "proxmox" || kind === "kubernetes";
  const connect = async (fields: Fields, report: Report): Promise<Ending> => {
    const name = fields.text("name");
    const files = { folder: fields.text("folder") || name, mount: fields.text("mount") || `/mnt/${name}` };
    if (kind === "linux" && storage === "disk" && diskBytes === undefined)
      throw Refusal.at("size", "enter a number, such as 500 or 1.5");
    const disk = { size: diskBytes };
    report("creating the storage and the key");
    const linux = kind === "linux" && (storage === "files" ? files : disk);
    const fs = fields.text("fs") !== "" && { fs: fields.text("fs") };
    // The daemon does not keep a key away from the shares of a file system that the request names.
    const namesShares = fs && (shares?.some((share) => share.fs === fs.fs) ?? true);
    // A key for a new folder loses nothing by being narrow, and does not stand in the way of later shares.
    const hasOwnFolder = kind === "linux" && hasFiles && fields.text("folder") === "";
    // An existing client would lose access to its files.
    const isNew = !(await call("connectedClients", {})).some((client) => client.name === name);
    const request = { kind, name, ...linux, ...fs };
    const narrow = isNew && (namesShares || hasOwnFolder);
    const outcome = await change("connectClient", { ...request, ...(narrow && { narrow }) }).catch(
      (error: unknown) => {
        // The folder has files from an earlier connection. The daemon refuses again if the key would reach a share.
        if (!narrow || namesShares || Refusal.of(error).code !== "SHARE_EXPOSED") throw error;
        return change("connectClient", request);
      },
    );
    const next = <Setup connection={outcome.result} />;
    return outcome.kind === "changed" ? next : { ...outcome, next };
  };
  return (
    <FormDialog title="Connect a client" submit="Create setup" onSubmit={connect}>
      <Select
        label="Kind of client"
        name="kind"
        hint={kinds[kind].gets}
        options={Object.entries(kinds).map(([value, { title }]) => [value, title])}
        value={kind}
        onChange={(value) => setKind(value as ClientKind)}
      />
      <Field label="Name" name="name" placeholder="laptop" hint="Lowercase letters, digits and hyphens." />
      {kind === "linux" && (
        <Choice<LinuxStorage>
          label="Storage"
          name="storage"
          value={storage}
          onChange={setStorage}
          options={[
            { value: "files", label: "A folder", hint: "Several clients can use the same folder at once." },
            { value: "disk", label: "A virtual disk", hint: "Only this client uses the virtual disk." },
          ]}
        />
      )}
      {kind === "linux" && storage === "files" && (
        <div class="columns">
          <Field label="Folder" name="folder" optional hint="By default, the client's name." />
          <Field label="Mount it at" name="mount" optional hint="By default, /mnt/ and the client's name." />
        </div>
      )}
      {hasFiles && fileSystems.length > 1 && (
        <Select
          label="File system"
          name="fs"
          hint={
            kind !== "linux" && "If you choose a file system, this client gets no storage for virtual disks."
          }
          options={fileSystems.map(({ name }) => [name, name])}
        />
      )}
      {kind === "linux" && storage === "disk" && (
        <>
          <Field
            label="Size in GiB"
            name="size"
            inputMode="decimal"
            value={gibibytes}
            onInput={setGibibytes}
          />
          <Overcommit image={{ data_pool: "images", bytes: diskBytes ?? 0, used_bytes: 0 }} />
        </>
      )}
    </FormDialog>
  );
}

/** Repeating the request returns the same key, and records that the client has received the current addresses. */
function ShowSetup({ client: { kind, name } }: { readonly client: ClientRow }): VNode {
  return (
    <FormDialog
      title={`Setup of ${name}`}
      submit="Show the commands"
      onSubmit={async () => <Setup connection={(await change("connectClient", { kind, name })).result} />}
    >
      <p>
        The commands contain the secret key of {name}. Pasting them again on that client updates its setup.
      </p>
    </FormDialog>
  );
}

function Narrow({ client: { kind, name } }: { readonly client: ClientRow }): VNode {
  const undo = useAnswer(
    async () => (await change("disconnectClient", { name, dry_run: true })).result,
    3600,
  );
  return (
    <FormDialog
      title={`Keep ${name} away from shares`}
      submit="Change the key's access"
      onSubmit={async () => (
        <Setup connection={(await change("connectClient", { kind, name, narrow: true })).result} />
      )}
    >
      <p>
        {name} gets a separate folder, and can no longer open its present files. Those files are kept, and its
        virtual disks do not change. Copy the files that the client still needs, and then paste these commands
        on the client, so that it stops using the cluster:
      </p>
      <Shown answer={undo}>
        {({ script }) => <Copy text={`${script.join("\n")}\n`} label="the commands" block />}
      </Shown>
    </FormDialog>
  );
}

function Setup({ connection: { name, kind, notes, script } }: { readonly connection: Connection }): VNode {
  return (
    <Dialog title={`Set up ${name}`} wide>
      <p>Copy these commands, and paste them into {kinds[kind].shell}.</p>
      <Copy text={`${script.join("\n")}\n`} label="the commands" block secret />
      <Notice tone="info">
        The commands contain the client's secret key. Do not send them by chat or email.
      </Notice>
      {notes.length > 0 && (
        <Details>
          <Lines lines={notes} />
        </Details>
      )}
    </Dialog>
  );
}

function Disconnect({ name }: { readonly name: string }): VNode {
  // Every request appears in the history, so this one is not repeated.
  const undo = useAnswer(
    async () => (await change("disconnectClient", { name, dry_run: true })).result,
    3600,
  );
  return (
    <ConfirmDialog
      title={`Disconnect ${name}`}
      submit="Disconnect"
      phrase={confirmationOf("disconnectClient", { name })}
      onConfirm={(typed) => change("disconnectClient", { name }, { typed })}
    >
      <p>
        The key of {name} stops working. Its files and virtual disks are kept. First paste these commands on
        the client, so that it stops using the cluster:
      </p>
      <Shown answer={undo}>
        {({ script }) => <Copy text={`${script.join("\n")}\n`} label="the commands" block />}
      </Shown>
    </ConfirmDialog>
  );
}
