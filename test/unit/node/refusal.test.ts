import { expect, it } from "vitest";
import { refusal } from "#api/contract/shape.ts";
import { MicrocephError, refuse } from "#errors/microceph-error.ts";
import { shownRefusal } from "#node/refusal.ts";

it("gives a plan's refusal the hint of the error, and not the general remedy of its code", () => {
  const error = new MicrocephError("DOWNGRADE_UNCONFIRMED", "only 2 racks", { hint: "Add a disk first." });
  const sent = refusal.parse(shownRefusal(error));
  expect(() => refuse(sent)).toThrow(expect.objectContaining({ remedy: "Add a disk first." }));
});
