import { expect, it } from "vitest";
import {
  type JournalFindings,
  type RollbackMember,
  rollbackConditions,
  rollbackPlan,
} from "#features/lifecycle/host-rollback/rollback-plan.ts";

const noEvidence = { osdEpoch: undefined, missesDecisions: false };
const n1: RollbackMember = { ...noEvidence, name: "n1", isSelf: true, voter: true, monitor: true };
const n2: RollbackMember = { ...noEvidence, name: "n2", isSelf: false, voter: false, monitor: false };
const ahead: RollbackMember = { ...n2, osdEpoch: 50 };
const agreed: JournalFindings = { unreachable: [], conflict: false, dropped: [] };

it.each<[string, RollbackMember[], JournalFindings, RegExp]>([
  ["without evidence", [n1, n2], agreed, /no member has found signs/],
  ["on another host", [{ ...n1, isSelf: false }, ahead], agreed, /run the command on n1/],
  [
    "with several monitors",
    [n1, { ...ahead, monitor: true }],
    agreed,
    /To repair this cluster, power off .*\(n1, n2\)/,
  ],
  ["if the members contradict each other", [n1, ahead], { ...agreed, conflict: true }, /declare them lost/],
])("refuses the recovery %s", (_, members, journal, reason) => {
  expect(rollbackPlan(members, journal).refused).toMatch(reason);
});

it("rebuilds the monitor only if an OSD has newer maps", () => {
  expect(rollbackPlan([n1, ahead], agreed)).toMatchObject({ refused: null, rebuildsMonitor: true });
  const onlyJournal = [{ ...n1, missesDecisions: true }, n2];
  expect(rollbackPlan(onlyJournal, agreed)).toMatchObject({ refused: null, rebuildsMonitor: false });
  expect(rollbackConditions(onlyJournal, false).map(({ code }) => code)).toEqual(["VOTER_ROLLED_BACK"]);
});

it("names the decisions that it drops and the members that it cannot ask", () => {
  const { steps, lost } = rollbackPlan([n1, ahead], {
    ...agreed,
    dropped: ["n2 failed"],
    unreachable: ["n3"],
  });
  expect(steps.join("\n")).toMatch(
    /drop the 1 decision .*\(n2 failed\)[\s\S]*only on the unreachable member n3/,
  );
  expect(lost).toEqual(["n3"]);
});
