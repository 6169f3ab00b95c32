import { expect, it } from "vitest";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { withoutNames } from "#features/monitoring/incidents/incident-text.ts";
import { massChangeConditions } from "#features/storage/snapshots/mass-changes/conditions.ts";
import { conditionReport } from "#health/report.ts";
import { shareKey } from "#test/support/entry-keys.ts";
import { photos } from "#test/support/snapshot-cluster.ts";
import { factsAfter, set } from "../../monitoring/incidents/scenario.ts";

it("hides the folder of a mass change from viewers, but not from alerts", () => {
  const change = {
    share: "photos",
    path: photos.path,
    before: "2026-03-04T10:00:00.000Z",
    snapshot: "good",
    isHeld: true,
    losses: [{ folder: 'our "wedding"', files: 60, bytes: 1 }],
  };
  const conditions = massChangeConditions({ [shareKey("photos")]: photos, "mass-change.a": change });
  const incidents = deriveIncidents(factsAfter(set({ conditions })));
  const status = { incidents, conditions: conditions.map((one) => conditionReport(one, undefined)) };
  const shown = JSON.stringify(forViewer("status", status));
  expect(shown).not.toContain("wedding");
  expect(shown).toContain("rewritten or deleted");
  expect(incidents.map(withoutNames)[0]?.title).toContain("wedding");
});
