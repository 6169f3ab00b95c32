import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { removeFormerLimit } from "#features/cluster/config/former-recovery-limit.ts";

type Sources = Record<string, string | number | boolean>;
interface Request {
  readonly prefix: string;
  readonly injected_args?: readonly string[];
}
interface FakeOsd {
  readonly socket: string;
  readonly diff: Record<string, Sources>;
  /** The OSD refuses every request after this many. */
  requestsLeft: number;
}

/** Serves the admin socket of an OSD that has our first settings, and these changes. */
function startOsd(changes: Record<string, Sources> = {}): FakeOsd {
  const directory = mkdtempDisposableSync(join(tmpdir(), "limit-"));
  const groups: Sources = { default: 1, mon: 2, ...changes.osd_max_backfills };
  const objects: Sources = { default: 3, ...changes.osd_recovery_max_active_hdd };
  const diff: Record<string, Sources> = {
    bluestore_throttle_cost_per_io_hdd: { default: 670_000 },
    osd_mclock_override_recovery_settings: { mon: true, final: true },
    osd_recovery_max_active_ssd: { default: 10, final: 10 },
    ...changes,
    osd_max_backfills: groups,
    osd_recovery_max_active_hdd: objects,
  };
  const osd: FakeOsd = { socket: join(directory.path, "osd"), diff, requestsLeft: 100 };
  const answer = ({ prefix, injected_args: args }: Request): string => {
    if (osd.requestsLeft-- <= 0) return "ERROR: refused";
    if (prefix === "config unset") delete groups.override;
    for (const argument of args ?? []) {
      const [option = "", value] = argument.replace("--default-", "").split("=");
      diff[option] = { ...diff[option], default: Number(value) };
    }
    return JSON.stringify({ diff });
  };
  const server = createServer((socket) =>
    socket.once("data", (request) => {
      const body = Buffer.from(answer(JSON.parse(request.toString().slice(0, -1))));
      const length = Buffer.alloc(4);
      length.writeUInt32BE(body.length);
      socket.end(Buffer.concat([length, body]));
    }),
  ).listen(osd.socket);
  onTestFinished(() => {
    server.close();
    directory.remove();
  });
  return osd;
}

const leftBehind = {
  osd_max_backfills: { override: 6 },
  osd_recovery_max_active_hdd: { default: 6 },
  bluestore_throttle_cost_per_io_hdd: { default: 100_000 },
};

it.each([1, 2])("removes the limit, also after an attempt that ended after %i requests", async (requests) => {
  const osd = startOsd(leftBehind);
  osd.requestsLeft = requests;
  await expect(removeFormerLimit(osd.socket)).rejects.toThrow("refused");
  osd.requestsLeft = 100;
  await removeFormerLimit(osd.socket);
  expect(osd.diff).toEqual(startOsd().diff);
});

it.each([{}, leftBehind])("keeps the owner's own override beside %o", async (former) => {
  const own = { osd_max_backfills: { override: 4 } };
  const osd = startOsd({ ...former, ...own });
  await removeFormerLimit(osd.socket);
  expect(osd.diff).toEqual(startOsd(own).diff);
});
