import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Job } from "#api/contract/jobs.ts";
import { contentsText } from "#features/access/s3/bucket-contents.ts";
import { bucketName } from "#features/access/s3/bucket-name.ts";
import { versioningWarning } from "#features/access/s3/versioning-warning.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { counted } from "#ids/counted.ts";
import { call, callConfirmed, finish, Refusal } from "../../api.ts";
import { useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Field } from "../../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { useToast } from "../../kit/toast.tsx";
import { localTime } from "../../model/words.ts";
import { enteredQuota, QuotaField } from "../quota.tsx";
import { Keys } from "./bucket-keys.tsx";

export function NewBucket(): VNode {
  const toast = useToast();
  return (
    <FormDialog
      title="New bucket"
      submit="Create bucket"
      onSubmit={async (fields, report) => {
        const [name, owner] = [fields.text("name"), fields.text("owner")];
        if (!bucketName.pattern.test(name)) throw new Refusal("USAGE", bucketName.rule);
        report(`Creating ${name}`);
        await finish((await call("createS3Bucket", { name, owner, set_up: true })) as Job, report);
        toast(`Created the bucket ${name}.`);
        return <Keys owner={owner} bucket={name} />;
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
        const change = {
          ...(quota !== undefined && { quota_bytes: quota }),
          ...(versioning !== (answer.value?.versioning === "enabled") && { versioning }),
        };
        if (Object.keys(change).length > 0) await call("configureS3Bucket", { bucket, ...change });
        return `Saved ${bucket}.`;
      }}
    >
      <Shown answer={answer}>
        {({ quota_bytes, versioning }) => (
          <>
            <QuotaField quota={quota_bytes} />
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
      onConfirm={async (typed) => {
        const { aborted } = await callConfirmed("abortS3Uploads", request, typed);
        return `Deleted ${counted(aborted, "unfinished upload")}.`;
      }}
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
  const request = { bucket, purge_data: purges };
  return (
    <ConfirmDialog
      title={`Delete the bucket ${bucket}`}
      submit="Delete bucket"
      phrase={confirmationOf("removeS3Bucket", request)}
      ready={answer.value !== undefined && !answer.refusal && (purges || answer.value.objects === 0)}
      onConfirm={async (typed, report) => {
        await finish(await callConfirmed("removeS3Bucket", request, typed), report);
        return `Deleted the bucket ${bucket}.`;
      }}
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
