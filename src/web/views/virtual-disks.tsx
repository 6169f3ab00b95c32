import { Database, Maximize2, Plus, Trash2 } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ImageRow } from "#features/access/images/contract.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { counted } from "#ids/counted.ts";
import { call, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton, LinkButton, Menu } from "../kit/button.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Field } from "../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Badge, Card, Empty, Notice, View } from "../kit/layout.tsx";
import { RefusalText } from "../kit/refusal-text.tsx";
import { Table } from "../kit/table.tsx";
import { size, typedSize } from "../model/words.ts";
import { linkTo } from "../router.ts";
import { Connect } from "./clients.tsx";
import { Overcommit } from "./overcommit.tsx";

interface Props {
  readonly image: ImageRow;
}

export function VirtualDisks(): VNode {
  const hasDisks = useStatus().disks.length > 0;
  const answer = useAnswer(() => call("images", {}), 30);
  const create = hasDisks && (
    <DialogButton label="New virtual disk" icon={Plus} tone="primary">
      <Connect initial="disk" />
    </DialogButton>
  );
  return (
    <View
      title="Virtual disks"
      lead="Disks for servers and virtual machines. Each takes space only for the data that was written to it."
      actions={create}
    >
      <Card title="Your virtual disks">
        <Shown answer={answer}>
          {({ images, unreadable }) => (
            <>
              {unreadable.length > 0 && (
                <Notice tone="warning">
                  This list is incomplete, because {listed(unreadable)} cannot be read at the moment.
                </Notice>
              )}
              {(images.length > 0 || unreadable.length === 0) && (
                <ImageTable images={images} hasDisks={hasDisks} />
              )}
            </>
          )}
        </Shown>
      </Card>
    </View>
  );
}

const sizeText = (bytes: number | null): string => (bytes === null ? "Unknown" : size(bytes));

function ImageTable({
  images,
  hasDisks,
}: {
  readonly images: readonly ImageRow[];
  readonly hasDisks: boolean;
}): VNode {
  return (
    <Table
      label="Your virtual disks"
      rows={images}
      keyOf={({ name, id }) => `${name} ${id}`}
      textOf={({ name, clients }) => [name, ...clients].join(" ")}
      columns={[
        {
          title: "Virtual disk",
          cell: ({ name, in_trash }) => (
            <>
              <b>{name}</b> {in_trash && <Badge tone="neutral">In Ceph's trash</Badge>}
            </>
          ),
        },
        {
          title: "Client",
          cell: ({ clients }) => clients.join(", ") || <span class="quiet">None set up</span>,
        },
        { title: "Size", class: "number", cell: ({ bytes }) => sizeText(bytes) },
        { title: "Used", class: "number", cell: ({ used_bytes }) => sizeText(used_bytes) },
      ]}
      actions={(image) => (
        <Menu label={`Actions for ${image.name}${image.in_trash ? " in the trash" : ""}`}>
          {!image.in_trash && (
            <DialogButton label="Enlarge" icon={Maximize2}>
              <Enlarge image={image} />
            </DialogButton>
          )}
          <DialogButton label="Delete" icon={Trash2} tone="danger">
            <Delete image={image} />
          </DialogButton>
        </Menu>
      )}
      empty={
        <Empty
          icon={Database}
          title="No virtual disks yet"
          action={!hasDisks && <LinkButton label="Add disks first" href={linkTo("disks")} />}
        >
          One machine uses a virtual disk like a disk of its own. For files that several people open, create a
          share instead.
        </Empty>
      }
    />
  );
}

function Enlarge({ image }: Props): VNode {
  const { name, id } = image;
  const [entered, setEntered] = useState<number>();
  return (
    <FormDialog
      title={`Enlarge ${name}`}
      submit="Enlarge"
      onSubmit={async () => {
        if (entered === undefined) throw Refusal.at("size", "enter the size with a unit, such as 50 GiB");
        return change("growImage", { name, id, size: entered });
      }}
    >
      <Field
        label="New size"
        name="size"
        hint={`The present size is ${sizeText(image.bytes)}. A virtual disk cannot be made smaller again.`}
        onInput={(text) => setEntered(typedSize(text))}
      />
      {entered !== undefined && <Overcommit image={{ ...image, bytes: entered }} />}
      <p class="quiet">
        The client can keep working. To use the new space, enlarge the partition and the file system on the
        client afterwards.
      </p>
    </FormDialog>
  );
}

function Delete({ image: { name, id } }: Props): VNode {
  const plan = useAnswer(() => call("planImageRemoval", { name, id }), 10);
  const request = { name, id, confirmed: true };
  return (
    <ConfirmDialog
      title={`Delete the virtual disk ${name}`}
      submit="Delete virtual disk"
      phrase={confirmationOf("removeImage", request)}
      ready={plan.value !== undefined && !plan.value.refused && !plan.refusal}
      onConfirm={(typed, report) => change("removeImage", request, { typed, report })}
    >
      <Shown answer={plan}>
        {({ image: { used_bytes: used, clients }, snapshots, refused }) =>
          refused ? (
            <Notice tone="error">
              <RefusalText refusal={Refusal.reported(refused)} label="Not possible" />
            </Notice>
          ) : (
            <>
              <p>
                This deletes all data on the virtual disk{used !== null && ` (${size(used)})`}
                {snapshots > 0 && `, and its ${counted(snapshots, "snapshot")}`}. Only an earlier backup can
                bring the data back.
              </p>
              {clients.length > 0 && (
                <Notice tone="warning">
                  A virtual machine or container on {listed(clients, "or")} might need this disk when it
                  starts again. It is safer to delete the disk there.
                </Notice>
              )}
            </>
          )
        }
      </Shown>
    </ConfirmDialog>
  );
}
