import { evaluateNow } from "#ceph/placement/evaluate.ts";
import { judgeChange, predictor } from "#ceph/placement/gate.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { counted } from "#ids/counted.ts";
import type { Handler } from "#node/feature.ts";
import { outlookOf } from "#node/outlook.ts";
import { refusalOf, shownRefusal } from "#node/refusal.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { entryOf, leaverOf } from "./removing/disk-removal.ts";
import { planSpare } from "./removing/removal-check.ts";
import { spareConsent } from "./removing/spare-consent.ts";
import { planAddFirst } from "./replacing/add-first-check.ts";
import { checkLeaving } from "./replacing/disk-replacement.ts";
import { traitsOf } from "./replacing/inherited-parts.ts";
import { isAlreadyReplaced } from "./replacing/repeated-replacement.ts";
import {
  checkNewDisk,
  predictReplacement,
  replacementOf,
  requestedAddFirst,
} from "./replacing/replacement-check.ts";
import { keepsOldDisk } from "./replacing/replacement-order.ts";

const callMs = 20_000;

/** `disk remove --dry-run`. Throws NOT_FOUND, USAGE. */
export const planDiskRemoval: Handler<"planDiskRemoval"> = async (request, { cluster, signal }) => {
  const osd = request.osdid;
  const consent = spareConsent(request);
  const call = { deadlineMs: callMs, signal };
  const { destroyed } = await entryOf(commandsOf(cluster), osd, call);
  if (!destroyed && !request.bypass_safety_checks) {
    const { mode, downgrades, forecast, losses, refusal } = await planSpare(
      cluster,
      leaverOf(osd),
      consent,
      call,
    );
    const warnings = [
      ...(downgrades
        ? ["the failure domain would become osd, so replicas of the same data could be stored on one host"]
        : []),
      ...(mode === "fewer-copies" ? ["some data would have fewer replicas than configured"] : []),
    ];
    return { osd, outlook: outlookOf(forecast, losses), warnings, refused: shownRefusal(refusal) };
  }
  // Nothing refuses this removal, so everything that speaks against it is a warning.
  const { placement } = cluster.deps.cephNode;
  const snapshot = await readReported(placement, call, [osd]);
  const removal = { changes: [{ kind: "remove-osds", osds: [osd] }] } as const;
  const { after, obstacles, losses } = await judgeChange(
    snapshot,
    removal,
    predictor(placement, snapshot, signal),
  );
  const warnings = [...lossWarnings(snapshot, osd), ...obstacles];
  return { osd, outlook: outlookOf(after, losses), warnings, refused: null };
};

/** `disk replace --dry-run`. Throws NOT_FOUND, and the errors of a disk that cannot be used. */
export const planDiskReplacement: Handler<"planDiskReplacement"> = async (
  request,
  { cluster, daemon, signal },
) => {
  const replacement = replacementOf(request);
  const { osd, bypass } = replacement;
  const call = { deadlineMs: callMs, signal };
  if (requestedAddFirst(request) ?? (await keepsOldDisk(daemon, replacement, call))) {
    const { forecast, losses, refusal } = (await planAddFirst(cluster, replacement, call)).verdict;
    const outlook = outlookOf(forecast, losses);
    return { osd, outlook, warnings: [], refused: shownRefusal(refusal), adds_first: true };
  }
  const entry = await entryOf(commandsOf(cluster), osd, call);
  const newDisk = await checkNewDisk(cluster, replacement, await traitsOf(cluster, entry, call));
  const { snapshot, verdict } = await predictReplacement(cluster, replacement, newDisk, call);
  const outlook = outlookOf(verdict.forecast, verdict.losses);
  if (await isAlreadyReplaced(daemon, replacement, call)) {
    const warning = `the disk of osd.${osd} has already been replaced with ${replacement.disk}, so the command would change nothing`;
    return { osd, outlook, warnings: [warning], refused: null };
  }
  const warnings = [
    ...(bypass ? lossWarnings(snapshot, osd) : []),
    ...verdict.exposedPools.map(
      (pool) => `pool ${pool} would have no redundancy until Ceph has copied the data to the new disk`,
    ),
  ];
  const refused =
    shownRefusal(verdict.refusal) ?? (await refusalOf(() => checkLeaving(cluster, entry, bypass, call)));
  return { osd, outlook, warnings, refused };
};

/** What is lost if an OSD is destroyed now, without moving its data. */
function lossWarnings(snapshot: PlacementSnapshot, osd: number): string[] {
  return evaluateNow(snapshot, [osd])
    .pools.filter(({ unreadable }) => unreadable > 0)
    .map(
      ({ name, unreadable }) =>
        `pool ${name} would lose data: ${counted(unreadable, "placement group")} cannot be read from the other running OSDs`,
    );
}
