import type { VNode } from "preact";
import { Refusal } from "../api.ts";
import { Field, type Fields } from "../kit/form.tsx";
import { Meter } from "../kit/layout.tsx";
import { size, typedSize } from "../model/words.ts";

const textOf = (quota: number | null): string => (quota === null ? "" : size(quota));

export function QuotaField({ quota }: { readonly quota: number | null }): VNode {
  return (
    <Field
      label="Quota"
      name="quota"
      sends="quota_bytes"
      optional
      value={textOf(quota)}
      hint="The maximum amount of data, such as 500 GiB or 2 TiB. GB and TB also mean GiB and TiB here."
    />
  );
}

/** Undefined if the field is unchanged, because its text is rounded. Null if it was emptied. Throws USAGE. */
export function enteredQuota(fields: Fields, before: number | null): number | null | undefined {
  const text = fields.text("quota");
  if (text === textOf(before)) return undefined;
  const quota = text === "" ? null : typedSize(text);
  if (quota === undefined)
    throw Refusal.at("quota", "enter a number with a unit, such as 500 GiB or 1.5 TiB");
  return quota;
}

interface UsageProps {
  readonly name: string;
  readonly used: number | null;
  readonly quota: number | null;
}

export function QuotaUsage({ name, used, quota }: UsageProps): VNode {
  return (
    <>
      {used === null ? "Unknown" : size(used)}
      {quota !== null && ` of ${size(quota)}`}
      {quota !== null && used !== null && <Meter label={`Used quota of ${name}`} used={used} size={quota} />}
    </>
  );
}
