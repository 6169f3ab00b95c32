import { afterEach, expect, it, vi } from "vitest";
import { resyncReplication } from "#features/protection/replication/replication.ts";
import * as siteRbd from "#features/protection/replication/site-rbd.ts";
import * as survey from "#features/protection/replication/survey.ts";
import { partial } from "#test/support/partial-member.ts";
import { image, mirrored, pool } from "./samples.ts";

afterEach(() => void vi.restoreAllMocks());

const primary = { isUp: true, state: "stopped", description: "local image is primary", at: 0 };

it.each([
  ["error", false, "copied"],
  ["syncing", false, "continued"],
  ["replaying", false, "CONSENT_NEEDED"],
  ["replaying", true, "copied"],
])("resynchronizes a copy that is %s (repeat: %s): %s", async (state, repeat, expected) => {
  const local = { isUp: true, state, description: "", at: 0 };
  const copy = image("a", mirrored("snapshot", primary, { isPrimary: false, local }));
  vi.spyOn(survey, "surveyPools").mockResolvedValue([pool([copy])]);
  let outcome = "continued";
  const run = vi.fn(() => (outcome = "copied"));
  vi.spyOn(siteRbd, "here").mockReturnValue({ run } as never);
  const call = partial<Parameters<typeof resyncReplication>[1]>({
    cluster: { document: { view: () => ({ services: {}, settings: {} }) } },
  });
  try {
    await resyncReplication({ pool: "vms", image: "a", confirmed: true, repeat }, call);
  } catch (error) {
    expect(run).not.toHaveBeenCalled();
    outcome = (error as { code?: string }).code ?? String(error);
  }
  expect(outcome).toBe(expected);
});
