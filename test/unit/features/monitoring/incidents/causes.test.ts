import { expect, it } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { diskCauses } from "./disk-causes.ts";
import { otherCauses } from "./other-causes.ts";
import { condition, factsAfter, hostDead } from "./scenario.ts";

const causes = [...diskCauses, ...otherCauses];

it.each(causes)("%s is one incident", (_, change, expected, ...parts) => {
  const incidents = deriveIncidents(factsAfter(change));
  expect(incidents.map(({ severity, id, code }) => `${severity} ${id} ${code}`)).toEqual([expected]);
  for (const part of parts) expect(incidents.map(textOf).join()).toContain(part);
});

it("reports a host as down although a removed machine with its name runs at another address", () => {
  const subject = { member: { id: "old", name: "n3" }, address: "10.77.0.99" };
  const incidents = deriveIncidents(
    factsAfter(hostDead(3), condition("REMOVED_NODE", "removed", { subject })),
  );
  expect(incidents.map(({ code }) => code).sort()).toEqual(["HOST_DOWN", "REMOVED_NODE"]);
});

it("explains every warning and error of any two causes, at no lower severity", { timeout: 120_000 }, () => {
  for (const [first, one] of causes) {
    for (const [second, other] of causes) {
      const facts = factsAfter(one, other);
      const incidents = deriveIncidents(facts);
      const checks = (facts.health?.checks ?? []).map(({ code, severity }) => ({
        code,
        severity: severity === "HEALTH_ERR" ? "error" : "warning",
      }));
      const swallowed = [...checks, ...facts.conditions].filter(
        ({ code, severity }) =>
          severity !== "info" &&
          !incidents.some(
            (incident) => incident.symptoms.includes(code) && [severity, "error"].includes(incident.severity),
          ),
      );
      expect(swallowed, `${first} and ${second}`).toEqual([]);
      expect(new Set(incidents.map(({ id }) => id)).size, `${first} and ${second}`).toBe(incidents.length);
    }
  }
});
