import { expect, it } from "vitest";
import { unconfinableFolder } from "#features/access/connect/folder-namespace.ts";
import { shareAccessConditions } from "#features/access/connect/share-access.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { factsAfter, raised } from "../../monitoring/incidents/scenario.ts";

const laptop = { name: "laptop", kind: "linux", fs: "shares" } as const;
const shares = [{ name: "photos", fs: "shares" }];

it.each([
  [{}, ["warning"]],
  [{ chosen: true }, ["info"]],
  [{ confined: true }, []],
  [{ fs: "files" }, []],
])("reports a key with %j as %j", (fields, severities) => {
  const conditions = shareAccessConditions([{ ...laptop, ...fields }], shares);
  expect(conditions.map(({ severity }) => severity)).toEqual(severities);
});

it("tells a confined client whose folder was restored to disconnect first, because its storage cannot change", () => {
  const { hint } = unconfinableFolder({ fs: "shares", folder: "files" }, "laptop");
  expect(hint).toMatch(/connect remove laptop.*--fs shares --folder files/);
});

it("offers the command that narrows the key as the incident's action", () => {
  const [incident] = deriveIncidents(factsAfter(raised(...shareAccessConditions([laptop], shares))));
  expect(incident?.title).toMatch(/photos\.$/);
  expect(incident?.action.command).toBe("microceph connect linux laptop --narrow");
});
