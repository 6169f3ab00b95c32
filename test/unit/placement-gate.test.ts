// No change of the CRUSH map, of a pool's layout or of the set of hosts may bypass `judgeChange`.
import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";

const source = resolve(import.meta.dirname, "../../src");
const textOf = (file: string): string => readFileSync(resolve(source, file), "utf8");
const files = globSync("**/*.ts", { cwd: source }).filter((file) => !file.startsWith("web/"));

/** Ceph's commands that change placement, the helpers that send them, and the requests that make the leader send them. */
const changesPlacement = [
  /"osd",\s*"crush",\s*"(?!dump"|show-tunables"|rule",\s*"dump")/,
  /"osd",\s*"(out|in|reweight|purge|purge-new|destroy|setcrushmap)"/,
  /\.(editCrushSource|createReplicatedRule|createRuleFromSteps|setChooseTries|osdNew)\(/,
  /\.setPool\([^)]*"(crush_rule|size|min_size)"/,
  /configSet\([^)]*"osd_pool_default_(crush_rule|size)"/,
  /await (applyCrushEdits|applyTarget|resizePool|ensureRule|placeHost|enterTwoHostDefaults|leaveTwoHostDefaults)\((ceph|commandsOf)/,
  /\.setRemoval\([^,]+, \{/,
  /\.setLabels\([^)]*\b(zone|leaving)\b(?!: null)/,
];

/** The functions that call the gate, directly or through one another, by the file that defines them. */
const gateCallers = {
  judgeChange: "ceph/placement/gate.ts",
  estimateCrushChange: "control/crush/crush-estimate.ts",
  forecastChanges: "features/storage/pools/pool-forecast.ts",
  estimateClassChange: "features/storage/pools/class-estimate.ts",
  judgeRemoval: "features/storage/disks/removing/removal-verdict.ts",
  planSpare: "features/storage/disks/removing/removal-check.ts",
  checkSpare: "features/storage/disks/removing/removal-check.ts",
  judgeReplacement: "features/storage/disks/replacing/replacement-verdict.ts",
  predictReplacement: "features/storage/disks/replacing/replacement-check.ts",
  prepareForDisks: "features/storage/disks/adding/joining-disks.ts",
  canHealWithout: "ceph/placement/healing.ts",
};

/** The files that change placement on behalf of another file, which must call the gate first. */
const judgedBy: Readonly<Record<string, string>> = {
  "features/storage/disks/adding/add-disks.ts": "features/storage/disks/disk-jobs.ts",
  "features/storage/disks/adding/new-disk-class.ts": "features/storage/disks/adding/joining-disks.ts",
  "features/storage/disks/removing/removal-executors.ts": "features/storage/disks/removing/disk-removal.ts",
  "features/storage/pools/resize-steps.ts": "features/storage/pools/replicas.ts",
  "features/lifecycle/members/departures.ts": "features/lifecycle/members/member-removal.ts",
  "features/storage/failure-domain/executors.ts": "node/member/leading/leader-context.ts",
};

const exempt: Readonly<Record<string, string>> = {
  "ceph/command/ceph-client.ts": "sends the commands for its callers",
  "ceph/placement/crush-source-edit.ts": "sends the commands for its callers",
  "control/crush/pool-layout.ts": "sends the commands for its callers",
  "features/storage/pools/pool-target.ts": "sends the commands for its callers",
  "control/monitors/first-settings.ts": "runs on new monitors, and changes no pool",
  "features/storage/pools/new-storage.ts":
    "adds pools, which have no protection to lose; `checkStorage` predicts them",
  "features/lifecycle/adopt/take-over.ts": "records the racks that the CRUSH map has already",
  ...Object.fromEntries(
    [
      "members/bootstrap",
      "members/bootstrap-formed",
      "members/token-join",
      "roles/bootstrap-ceph",
      "adopt/adoption",
    ].map((file) => [
      `features/lifecycle/${file}.ts`,
      "gives a node its zone at its admission, which never waits for a prediction",
    ]),
  ),
  "features/storage/capacity/holds/keeper.ts":
    "only delays what Ceph or `disk add` would do anyway, by the predictions of `overfill.ts`",
  "features/storage/disks/former-host.ts": "is a recovery, which never waits for a prediction",
};

function callsGate(file: string): boolean {
  const others = Object.entries(gateCallers).filter(([, defining]) => defining !== file);
  return others.some(([name]) => new RegExp(`\\b${name}\\(`).test(textOf(file)));
}

const changing = files.filter((file) => changesPlacement.some((pattern) => pattern.test(textOf(file))));

it("every function that stands for the gate calls it", () => {
  const defining = Object.values(gateCallers).filter((file) => file !== gateCallers.judgeChange);
  expect(defining.filter((file) => !callsGate(file))).toEqual([]);
});

it("every file that changes placement asks the gate, or is exempt with a reason", () => {
  expect(changing.filter((file) => !(file in exempt) && !callsGate(judgedBy[file] ?? file)).join("\n")).toBe(
    "",
  );
});

it("lists no file that has stopped changing placement", () => {
  expect(Object.keys({ ...judgedBy, ...exempt }).filter((file) => !changing.includes(file))).toEqual([]);
});

it("only the gate decides what is an obstacle", () => {
  const users = files.filter((file) => /\bobstaclesOf\(/.test(textOf(file)));
  expect(users.sort()).toEqual(["ceph/placement/gate.ts", "ceph/placement/obstacles.ts"]);
});
