import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { unchanged } from "#api/contract/outcome.ts";
import { contentsText } from "#features/access/s3/bucket-contents.ts";
import { bucketName } from "#features/access/s3/bucket-name.ts";
import { versioningWarning } from "#features/access/s3/versioning-warning.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer, useFirst } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Field } from "../../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { localTime } from "../../model/words.ts";
import { enteredQuota, QuotaField } from "../quota.tsx";
import { Keys } from "./bucket-keys.tsx";

export function NewBucket(): VNode {
  return (
    <FormDialog
      title="New bucket"
      submit="Create bucket"
      onSubmit={async (fields, report) => {
        const [name, owner] = [fields.text("name"), fields.text("owner")];
        if (!bucketName.pattern.test(name)) throw Refusal.at("name", bucketName.rule);
        report(`Creating ${name}`);
        const outcome = await change("createS3Bucket", { name, owner, set_up: true }, { report });
        return { ...outcome, next: <Keys owner={owner} bucket={name} /> };
      }}
    >
      <Field
        label="Bucket name"
        name="name"
        hint="Lowercase letters, digits and hyphens, such as laptop-backup."
      />
      <Field
        label="Owner"
        name="owner"
        hint="A person or a program. A new owner gets their own access keys."
      />
      <small>The first bucket also starts the S3 service, with HTTPS and HTTP.</small>
    </FormDialog>
  );
}

export function EditBucket({ bucket }: { readonly bucket: string }): VNode {
  const answer = useAnswer(() => call("s3Bucket", { bucket }), 3600);
  return (
    <FormDialog
      title={`Quota and versions of ${bucket}`}
      submit="Save"
      ready={answer.value !== undefined && !answer.refusal}
      onSubmit={async (fields) => {
        const quota = enteredQuota(fields, answer.value?.quota_bytes ?? null);
        const versioning = fields.checked("versioning");
        const mostObjects = fields.text("objects") === "" ? null : Number(fields.text("objects"));
        const edits = {
          ...(mostObjects !== answer.value?.quota_objects && { quota_objects: mostObjects }),
          ...(quota !== undefined && { quota_bytes: quota }),
          ...(versioning !== (answer.value?.versioning === "enabled") && { versioning }),
        };
        if (Object.keys(edits).length === 0) return unchanged("Nothing was changed.");
        return change("configureS3Bucket", { bucket, ...edits });
      }}
    >
      <Shown answer={answer}>
        {({ quota_bytes, quota_objects, versioning }) => (
          <>
            <QuotaField quota={quota_bytes} />
            {quota_objects !== null && (
              <Field
                label="Maximum number of objects"
                name="objects"
                sends="quota_objects"
                type="count"
                optional
                value={String(quota_objects)}
              />
            )}
            <Check
              name="versioning"
              label="Keep earlier versions"
              hint={`Overwritten and deleted objects can be restored, and continue to use space. ${versioningWarning}`}
              checked={versioning === "enabled"}
            />
          </>
        )}
      </Shown>
    </FormDialog>
  );
}

export function AbortUploads({ bucket }: { readonly bucket: string }): VNode {
  const answer = useAnswer(() => call("s3Bucket", { bucket }), 60);
  const request = { bucket, confirmed: true };
  return (
    <ConfirmDialog
      title={`Delete the unfinished uploads of ${bucket}`}
      submit="Delete unfinished uploads"
      phrase={confirmationOf("abortS3Uploads", request)}
      onConfirm={(typed) => change("abortS3Uploads", request, { typed })}
    >
      <Shown answer={answer}>
        {(contents) => (
          <p>
            The bucket contains {contentsText(contents)}.
            {contents.uploads?.last_activity &&
              ` An upload was last active ${localTime(contents.uploads.last_activity)}.`}
          </p>
        )}
      </Shown>
      <p>
        No object is changed. An upload that is still running fails, and its program has to start it again.
      </p>
    </ConfirmDialog>
  );
}

export function DeleteBucket({ bucket }: { readonly bucket: string }): VNode {
  const answer = useAnswer(() => call("s3Bucket", { bucket }), 15);
  const [purges, setPurges] = useState(false);
  const request = { bucket, purge_data: purges, instance: useFirst(answer.value?.instance) };
  return (
    <ConfirmDialog
      title={`Delete the bucket ${bucket}`}
      submit="Delete bucket"
      phrase={confirmationOf("removeS3Bucket", request)}
      ready={answer.value !== undefined && !answer.refusal && (purges || answer.value.objects === 0)}
      onConfirm={(typed, report) => change("removeS3Bucket", request, { typed, report })}
    >
      <Shown answer={answer}>{(contents) => <p>The bucket contains {contentsText(contents)}.</p>}</Shown>
      <Check
        name="purge"
        label="Delete all objects and their earlier versions"
        hint="This cannot be undone."
        onChange={setPurges}
      />
    </ConfirmDialog>
  );
}
