import { expect, it } from "vitest";
import { inheritSettings } from "#features/storage/disks/former-host.ts";
import type { PeerId } from "#ids/ids.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import { SimDocument, SimJournal } from "#test/sim/life/records.ts";
import { registeredKinds } from "../../../control/registered.ts";

it.each([false, true])(
  "a former member passes on its zone, and its pins unless it is revoked (%s)",
  (isRevoked) => {
    const [document, journal] = [new SimDocument(), new SimJournal(() => 0)];
    const [former, own] = [journal.admit("n3"), journal.admit("n3")];
    document.setLabels(former.id, { zone: "c" });
    document.setService("mon", { targets: [former.id], off: [] });
    if (isRevoked) journal.record(expelKind, { peer: former.id, leaving: "dead" });
    const deps = { cephNode: { kinds: registeredKinds } };
    inheritSettings(
      { document, journal, deps, self: own.id, handle: own.handle, wake: () => undefined } as never,
      former.id as PeerId,
    );
    expect(document.view().labels[own.id]).toEqual({ zone: "c" });
    expect(document.view().services.mon).toEqual({ targets: [isRevoked ? former.id : own.id], off: [] });
  },
);
