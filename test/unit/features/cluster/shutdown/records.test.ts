import { beforeEach, expect, it } from "vitest";
import { enterShutdown, isMaintainedByShutdown, leaveShutdown } from "#features/cluster/shutdown/records.ts";
import { maintainedOf, type Settings, setMaintained } from "#node/member/maintained.ts";

const at = "2026-01-01T00:00:00.000Z";
/** What `cluster maintenance enter --set-noout=false` records. */
const byOperator = { at, noout: false, stopped: [] };
let document: Settings;

beforeEach(() => {
  const settings: Record<string, string> = {};
  document = {
    view: () => ({ settings }),
    setSetting: (name, value) => {
      if (value === null) delete settings[name];
      else settings[name] = value;
    },
  };
});

it("owns and ends only the maintenance that the shutdown began", () => {
  const handles = ["n1", "n2"];
  setMaintained(document, "n1", byOperator);
  for (const handle of [...handles, ...handles]) enterShutdown(document, handle, at);
  expect(handles.filter((handle) => isMaintainedByShutdown(document, handle))).toEqual(["n2"]);
  for (const handle of handles) leaveShutdown(document, handle);
  expect(handles.map((handle) => maintainedOf(document, handle))).toEqual([byOperator, null]);
});

it("keeps a maintenance that the operator begins during the shutdown", () => {
  enterShutdown(document, "n1", at);
  setMaintained(document, "n1", byOperator);
  leaveShutdown(document, "n1");
  expect(maintainedOf(document, "n1")).toEqual(byOperator);
});
