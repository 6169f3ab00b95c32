import { Container, KeyRound, Pencil, Plus, Trash2 } from "lucide";
import type { VNode } from "preact";
import { qualifiedName } from "#features/access/s3/bucket-name.ts";
import type { S3Bucket, S3UserRow } from "#features/access/s3/contract.ts";
import { counted } from "#ids/counted.ts";
import { call } from "../../api.ts";
import { useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { DialogButton, LinkButton, Menu } from "../../kit/button.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Badge, Card, Empty, View } from "../../kit/layout.tsx";
import { Table } from "../../kit/table.tsx";
import { linkTo } from "../../router.ts";
import { QuotaUsage } from "../quota.tsx";
import { AbortUploads, DeleteBucket, EditBucket, NewBucket } from "./bucket-dialogs.tsx";
import { Keys, RemoveOwner } from "./bucket-keys.tsx";

interface Listing {
  readonly buckets: readonly S3Bucket[];
  readonly owners: readonly S3UserRow[];
}

export function Buckets(): VNode {
  const hasDisks = useStatus().disks.length > 0;
  const listing = useAnswer(list, 30);
  const create = hasDisks && (
    <DialogButton label="New bucket" icon={Plus} tone="primary">
      <NewBucket />
    </DialogButton>
  );
  return (
    <View
      title="Buckets"
      lead="Storage for backup programs and other applications that use Amazon's S3 protocol."
      actions={create}
    >
      <Card title="Your buckets">
        <Shown answer={listing}>
          {({ buckets }) => (
            <Table
              label="Your buckets"
              textOf={({ name, owner }) => `${name} ${owner}`}
              rows={buckets}
              keyOf={qualifiedName}
              columns={[
                { title: "Bucket", cell: ({ name }) => <b>{name}</b> },
                { title: "Owner", cell: ({ owner }) => owner },
                { title: "Used", class: "number", cell: (bucket) => <Usage bucket={bucket} /> },
              ]}
              actions={(bucket) => <BucketActions bucket={bucket} />}
              empty={
                <Empty
                  icon={Container}
                  title="No buckets yet"
                  action={!hasDisks && <LinkButton label="Add disks first" href={linkTo("disks")} />}
                >
                  You need a bucket when a program asks for an S3 endpoint and an access key. For files that
                  people open themselves, create a share instead.
                </Empty>
              }
            />
          )}
        </Shown>
      </Card>
      {!listing.refusal && listing.value && listing.value.owners.length > 0 && <Owners {...listing.value} />}
    </View>
  );
}

async function list(): Promise<Listing> {
  const [gateways, { pools }] = await Promise.all([call("gateways", {}), call("capacity", {})]);
  // If the gateways' pools exist without a gateway, there may be buckets. The daemon then says why it cannot list them.
  const isServed = gateways.nodes.some(({ state }) => state === "placed");
  if (!isServed && !pools.some(({ pool }) => pool === ".rgw.root")) return { buckets: [], owners: [] };
  const [buckets, owners] = await Promise.all([call("s3Buckets", {}), call("s3Users", {})]);
  return { buckets, owners };
}

function Usage({ bucket }: { readonly bucket: S3Bucket }): VNode {
  const { name, bytes, objects, unfinished_uploads: uploads } = bucket;
  const { quota_bytes: quota = null, quota_objects: mostObjects = null } = bucket;
  const isFull = bytes >= (quota ?? Infinity) || objects >= (mostObjects ?? Infinity);
  return (
    <>
      <QuotaUsage name={name} used={bytes} quota={quota} />{" "}
      <small>
        {uploads ? `including ${counted(uploads, "unfinished upload")}` : counted(objects, "object")}
        {mostObjects !== null && ` (limit: ${counted(mostObjects, "object")})`}
      </small>
      {isFull && <Badge tone="error">Quota reached: refuses uploads</Badge>}
    </>
  );
}

function BucketActions({ bucket }: { readonly bucket: S3Bucket }): VNode {
  return (
    <>
      <DialogButton label="Show keys" name={`Show keys for ${bucket.name}`} icon={KeyRound}>
        <Keys owner={bucket.owner} bucket={bucket.name} />
      </DialogButton>
      <Menu label={`Actions for ${bucket.name}`}>
        <DialogButton label="Quota and versions" icon={Pencil}>
          <EditBucket bucket={qualifiedName(bucket)} />
        </DialogButton>
        {bucket.unfinished_uploads !== undefined && (
          <DialogButton label="Delete unfinished uploads" icon={Trash2}>
            <AbortUploads bucket={qualifiedName(bucket)} />
          </DialogButton>
        )}
        <DialogButton label="Delete" icon={Trash2} tone="danger">
          <DeleteBucket bucket={qualifiedName(bucket)} />
        </DialogButton>
      </Menu>
    </>
  );
}

function Owners({ buckets, owners }: Listing): VNode {
  const bucketsOf = (name: string): string[] =>
    buckets.filter(({ owner }) => owner === name).map((bucket) => bucket.name);
  return (
    <Card title="Owners">
      <p class="quiet">An owner's keys give access to all buckets of that owner.</p>
      <Table
        label="Owners"
        textOf={({ name }) => name}
        rows={owners}
        keyOf={({ name }) => name}
        columns={[
          { title: "Owner", cell: ({ name }) => <b>{name}</b> },
          { title: "Buckets", cell: ({ name }) => bucketsOf(name).join(", ") || "None" },
        ]}
        actions={({ name }) => (
          <Menu label={`Actions for the owner ${name}`}>
            <DialogButton label="Show keys" icon={KeyRound}>
              <Keys owner={name} />
            </DialogButton>
            <DialogButton label="Remove" icon={Trash2} tone="danger">
              <RemoveOwner owner={name} buckets={bucketsOf(name)} />
            </DialogButton>
          </Menu>
        )}
      />
    </Card>
  );
}
