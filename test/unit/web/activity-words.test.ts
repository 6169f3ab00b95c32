import { expect, it } from "vitest";
import { actionOf, subjectOf } from "#features/admin/accounts/activity.ts";
import type { PageCall } from "#features/admin/page-server/page-calls.ts";
import { activityWords } from "#web/model/activity-words.ts";

it.each<[PageCall, Record<string, unknown>, string, string]>([
  ["maintenance", { node: "n2", status: "maintenance" }, "Start maintenance of", "n2"],
  ["maintenance", { node: "n2", status: "non-maintenance" }, "End maintenance of", "n2"],
  ["removeMember", { node: "n2" }, "Remove node", "n2"],
  ["createShare", { name: "family" }, "Create share", "family"],
])("names %s with %j in the page's words", (route, input, action, subject) => {
  expect(activityWords({ action: actionOf(route), subject: subjectOf(input) })).toEqual({ action, subject });
});
