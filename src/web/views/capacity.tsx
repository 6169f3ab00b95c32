import type { VNode } from "preact";
import { spreadOf } from "#features/admin/page-server/sentences.ts";
import type { Capacity, PoolCapacity } from "#features/storage/capacity/contract.ts";
import { heldSnapshotsText, listed } from "#features/storage/capacity/words.ts";
import { withFullStop } from "#health/text.ts";
import { useStatus } from "../context.ts";
import { DialogButton } from "../kit/button.tsx";
import { Details, Facts, Lines, Meter, Notice } from "../kit/layout.tsx";
import { spaceForecast } from "../model/daily-answers.ts";
import { fewestCopies, recommendedCopies, survivalWords } from "../model/protection.ts";
import { localTime, size } from "../model/words.ts";
import { AddCopy } from "./add-copy.tsx";

interface Props {
  readonly report: Capacity;
}

/** The pools of file systems and of S3 that hold no files or objects. */
const metadataPool = /^(?:cephfs\..+\.meta|\.rgw\.root|default\.rgw\.(?!buckets\.data$).+)$/;
/** A smaller stranded part of a host is the normal unevenness of Ceph's placement. */
const notableStranded = 0.1;

/** The pools with the user's own data, the largest first. */
function dataPools({ pools }: Capacity): PoolCapacity[] {
  return pools
    .filter(({ internal, pool }) => !internal && !metadataPool.test(pool))
    .toSorted((a, b) => (b.storedBytes ?? 0) - (a.storedBytes ?? 0));
}

export function FreeSpace({ report }: Props): VNode {
  const usage = useStatus().health?.usage;
  const pools = dataPools(report);
  const main = pools[0] ?? report.space;
  const free = main?.writableBytes ?? null;
  const stored = pools.reduce((sum, { storedBytes }) => sum + (storedBytes ?? 0), 0);
  const full = pools.filter(({ writableBytes }) => writableBytes === 0).map(({ pool }) => pool);
  const stranded = report.hosts.filter((host) => host.strandedBytes > host.sizeBytes * notableStranded);
  return (
    <>
      <p class="figure">{free === null ? "Unknown" : size(free)}</p>
      {free !== null && <Meter label="Used space" used={stored} size={stored + free} />}
      {free !== null && free > 0 && <p>{spaceForecast(pools, Date.now())}</p>}
      {free !== null && (
        <p class="quiet">
          You store {size(stored)}. The free space shown already allows for the extra copies.
        </p>
      )}
      {report.heldShares !== undefined && <p class="quiet">{heldSnapshotsText(report.heldShares)}.</p>}
      {report.recycledBytes !== undefined && (
        <p class="quiet">The recycle bins of your shares hold {size(report.recycledBytes)}.</p>
      )}
      {full.length > 0 && <Notice tone="error">No more data fits in {listed(full)}.</Notice>}
      <Details>
        {usage && (
          <p>
            {size(usage.usedBytes)} of {size(usage.totalBytes)} is used on all disks, including copies. The
            pools use the same disks, so you cannot add their free space together.
          </p>
        )}
        <Facts
          rows={pools.map(({ pool, writableBytes, limit }) => [
            pool,
            `${writableBytes === null ? "Unknown" : `${size(writableBytes)} free`} (${limit})`,
          ])}
        />
        {stranded.length > 0 && (
          <p>
            {listed(stranded.map(({ host, strandedBytes }) => `${size(strandedBytes)} on ${host}`))} cannot be
            used, because another disk fills first.
          </p>
        )}
      </Details>
    </>
  );
}

export function Protection({ report }: Props): VNode {
  const { asOf, survives, pools } = report;
  const own = dataPools(report);
  const { incidents, disks } = useStatus();
  const [headline, text] = survivalWords(survives, incidents.length > 0, own.length > 0);
  return (
    <>
      <p class="figure">{headline}</p>
      <p class="quiet">{text}</p>
      {[...new Set(own.map(spreadOf))].map((spread, _, all) => (
        <p key={spread} class="quiet">
          {all.length === 1 ? "Setting" : "Setting for some data"}: {spread}
        </p>
      ))}
      {fewestCopies(own) < Math.min(recommendedCopies, disks.length) && (
        <div class="row">
          <DialogButton label="Keep one more copy">
            <AddCopy />
          </DialogButton>
        </div>
      )}
      <Details>
        <Lines lines={[`Survives right now: ${survives.text}`, ...survives.reasons].map(withFullStop)} />
        <Facts rows={pools.map((pool) => [pool.pool, spreadOf(pool)])} />
        {asOf !== null && <small>Checked on {localTime(asOf)}.</small>}
      </Details>
    </>
  );
}
