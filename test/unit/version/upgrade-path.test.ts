import { expect, it } from "vitest";
import { cephObstacle, etcdObstacle } from "#version/upgrade-path.ts";

const [via35, via36] = ["3.5.26 or a later 3.5", "3.6.11 or a later 3.6"];

it.each([
  ["3.4.23", "3.5.30", undefined],
  ["3.5.16", "3.5.30", undefined],
  ["3.5.26", "3.6.6", undefined],
  ["3.6.6", "3.6.5", undefined],
  ["3.6.11", "3.7.0", undefined],
  [undefined, "3.6.6", undefined],
  ["garbage", "3.6.6", undefined],
  ["3.4.23", "3.6.6", [via35]],
  ["3.5.25", "3.6.6", [via35]],
  ["3.5.30", "3.7.0", [via36]],
  ["3.6.10", "3.7.0", [via36]],
  ["3.5.16", "3.7.0", [via35, via36]],
  ["3.5.16", "3.4.23", []],
])("from etcd %s to %s, the missing steps are %j", (from, to, steps) => {
  expect(etcdObstacle(from, to)?.steps).toEqual(steps);
});

it.each([
  ["18.2.7", "20.2.4", undefined],
  ["20.2.5", "20.2.4", undefined],
  ["", "20.2.4", undefined],
  ["16.2.15", "20.2.4", ["18"]],
  ["16", "21.2.0", ["18", "20"]],
  ["21.2.0", "20.2.4", []],
])("from Ceph %s to %s, the missing steps are %j", (from, to, steps) => {
  expect(cephObstacle(from, to)?.steps).toEqual(steps);
});
