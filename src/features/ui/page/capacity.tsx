import type { VNode } from "preact";
import type { CephHealth } from "../../../api/contract/health.ts";
import { ago, bytes } from "../../../cli/render/words.ts";
import type { Capacity, Space } from "../../capacity/contract.ts";
import { listed } from "../../capacity/words.ts";
import { sentence } from "../../incidents/words.ts";
import { spreadOf } from "../sentences.ts";
import { Fill, Why } from "./parts.tsx";

interface Props {
  readonly report: Capacity;
}

/** The pools of file systems and of S3 that hold no files or objects. */
const metadataPool = /^(?:cephfs\..+\.meta|\.rgw\.root|default\.rgw\.(?!buckets\.data$).+)$/;
/** Pools that are listed by name. */
const mostPools = 4;
/** A smaller stranded part of a host is the normal unevenness of Ceph's placement. */
const notableStranded = 0.1;

export function FreeSpace({
  report,
  usage,
}: Props & { readonly usage: CephHealth["usage"] | undefined }): VNode {
  const pools = report.pools
    .filter(({ internal, pool }) => !internal && !metadataPool.test(pool ?? ""))
    .toSorted((a, b) => (b.storedBytes ?? 0) - (a.storedBytes ?? 0));
  const spaces = pools.length > 0 || report.space === null ? pools.slice(0, mostPools) : [report.space];
  const stranded = report.hosts.filter((host) => host.strandedBytes > host.sizeBytes * notableStranded);
  return (
    <>
      {usage && (
        <>
          <Fill label="Used capacity" used={usage.usedBytes} size={usage.totalBytes} />
          <p>
            {bytes(usage.usedBytes, " ")} of {bytes(usage.totalBytes, " ")} used on all disks, including
            copies.
          </p>
        </>
      )}
      {spaces.length === 0 && <p class="warning">The free space is unknown.</p>}
      {spaces.map((space) => (
        <p key={space.pool} class={space.writableBytes === 0 ? "error" : ""}>
          {spaceSentence(space)}
        </p>
      ))}
      {spaces.length > 1 && <p class="quiet">The pools share the disks, so these amounts do not add up.</p>}
      {stranded.length > 0 && (
        <p class="quiet">
          {listed(stranded.map(({ host, strandedBytes }) => `${bytes(strandedBytes, " ")} on ${host}`))}{" "}
          cannot be used, because another disk fills first.
        </p>
      )}
    </>
  );
}

function spaceSentence({ pool, writableBytes, limit, fullAt }: Space): string {
  const name = pool === null ? "A new pool" : `The pool ${pool}`;
  if (writableBytes === null) return `${name} has an unknown amount of free space: ${limit}.`;
  if (writableBytes === 0) return `${name} accepts no more data: ${limit}.`;
  const date = fullAt === null ? "" : ` At the current rate it is full on ${fullAt.slice(0, 10)}.`;
  return `${name} can store ${bytes(writableBytes, " ")} more (${limit}).${date}`;
}

export function Copies({ report: { asOf, survives, pools } }: Props): VNode {
  const age = asOf === null ? "now" : ago(asOf, new Date().toISOString());
  const shown = pools.filter(({ internal }) => !internal);
  return (
    <ul class="lines">
      <li>
        <p>
          Survives right now: <b class={survives.hosts ? "ok" : "warning"}>{survives.text}</b>
        </p>
        {survives.reasons.map((reason) => (
          <p key={reason}>{sentence(reason)}</p>
        ))}
        <small>Checked {age === "now" ? "just now" : age}.</small>
      </li>
      {[...Map.groupBy(shown.length > 0 ? shown : pools, spreadOf)].map(([spread, alike]) => (
        <li key={spread}>
          <p>{spread}</p>
          <div class="row">
            {alike.map(({ pool }) => (
              <Why
                key={pool}
                subject={pool}
                label={pool}
                title={`Where does the pool ${pool} keep its copies?`}
              />
            ))}
          </div>
        </li>
      ))}
    </ul>
  );
}
