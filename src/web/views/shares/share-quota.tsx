import type { VNode } from "preact";
import { unchanged } from "#api/contract/outcome.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useAnswer } from "../../hooks.ts";
import { Shown } from "../../kit/feedback.tsx";
import { FormDialog } from "../../kit/form-dialog.tsx";
import { size } from "../../model/words.ts";
import { enteredQuota, QuotaField } from "../quota.tsx";

export function ShareQuota({ name }: { readonly name: string }): VNode {
  const answer = useAnswer(() => call("share", { name }), 3600);
  return (
    <FormDialog
      title={`Quota of ${name}`}
      submit="Save"
      ready={answer.value !== undefined && !answer.refusal}
      onSubmit={async (fields, report) => {
        const quota = enteredQuota(fields, answer.value?.quota_bytes ?? null);
        if (quota === undefined) return unchanged("Nothing was changed.");
        return change("setShare", { name, quota_bytes: quota }, { report });
      }}
    >
      <Shown answer={answer}>
        {({ quota_bytes, used_bytes }) => (
          <>
            {used_bytes !== null && <p>The share holds {size(used_bytes)}.</p>}
            <QuotaField quota={quota_bytes} />
          </>
        )}
      </Shown>
    </FormDialog>
  );
}
