import { expect, it } from "vitest";
import { actionOf, subjectOf } from "#features/admin/accounts/activity-text.ts";
import type { PageCall } from "#features/admin/page-server/page-calls.ts";
import { activityWords } from "#web/model/activity-words.ts";

it.each<[PageCall, Record<string, unknown>, string, string]>([
  ["maintenance", { node: "n2", status: "maintenance" }, "Start maintenance of", "n2"],
  ["maintenance", { node: "n2", status: "non-maintenance" }, "End maintenance of", "n2"],
  ["silenceAlerts", { seconds: 14_400 }, "Silence alerts", "for 4 h"],
  ["silenceAlerts", { seconds: 0 }, "End the silence", ""],
  ["locateDisk", { osdid: 3, on: false }, "Turn off the light of disk", "3"],
  ["setUpdatePolicy", { isHeld: true }, "Hold updates", ""],
  ["restartService", { service: "smb" }, "Restart service", "smb"],
  ["renameShare", { name: "Été", new_name: "Family Photos" }, "Rename share", "Été Family Photos"],
  ["removeMember", { node: "n2" }, "Remove node", "n2"],
  ["createShare", { name: "family" }, "Create share", "family"],
])("names %s with %j in the page's words", (route, input, action, subject) => {
  expect(activityWords({ action: actionOf(route, input), subject: subjectOf(input) })).toEqual({
    action,
    subject,
  });
});
