import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { setRecoveryLimit } from "../../../../../src/features/cluster/config/recovery-limit.ts";

type Sources = Record<string, string | number | boolean>;
interface Request {
  readonly prefix: string;
  readonly val?: readonly string[];
  readonly injected_args?: readonly string[];
}
interface FakeOsd {
  readonly socket: string;
  readonly diff: Record<string, Sources>;
  /** The OSD refuses every request after this many. */
  requestsLeft: number;
  /** Null while the OSD opens its store, and does not know the command `status` yet. */
  state: string | null;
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
  const osd: FakeOsd = { socket: join(directory.path, "osd"), diff, requestsLeft: 100, state: "active" };
  const answer = ({ prefix, val, injected_args: args }: Request): string => {
    if (osd.requestsLeft-- <= 0) return "ERROR: refused";
    if (prefix === "status")
      return osd.state === null ? "ERROR: invalid command" : JSON.stringify({ state: osd.state });
    if (prefix === "config set") groups.override = Number(val?.[0]);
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

it.each([2, 3, 4])("restores an OSD after a change that ended after %i requests", async (requests) => {
  const osd = startOsd();
  await setRecoveryLimit(osd.socket, 6);
  expect(osd.diff).toMatchObject({
    osd_max_backfills: { override: 6 },
    osd_recovery_max_active_hdd: { default: 6 },
    bluestore_throttle_cost_per_io_hdd: { default: 100_000 },
  });
  osd.requestsLeft = requests;
  await expect(setRecoveryLimit(osd.socket, 1)).rejects.toThrow("refused");
  osd.requestsLeft = 100;
  await setRecoveryLimit(osd.socket, null);
  expect(osd.diff).toEqual(startOsd().diff);
});

it.each([null, "preboot", "stopping"])("changes nothing while the OSD's state is %s", async (state) => {
  const osd = startOsd();
  osd.state = state;
  await expect(setRecoveryLimit(osd.socket, 6)).rejects.toMatchObject({ code: "CEPH_DAEMON_DOWN" });
  expect(osd.diff).toEqual(startOsd().diff);
});

it.each<Record<string, Sources>>([
  { osd_max_backfills: { mon: 4 } },
  { osd_max_backfills: { file: 2 } },
  { osd_max_backfills: { override: 1 } },
  { osd_max_backfills: { override: 3 } },
  { osd_max_backfills: { override: 6 } },
  { osd_recovery_max_active_hdd: { mon: 3 } },
  { osd_mclock_profile: { mon: "high_client_ops" } },
  { osd_op_queue: { mon: "wpq" } },
  { osd_mclock_override_recovery_settings: {} },
])("leaves an OSD with %j alone", async (changes) => {
  const osd = startOsd(changes);
  const before = structuredClone(osd.diff);
  for (const groups of [6, 1, null]) {
    await setRecoveryLimit(osd.socket, groups);
    expect(osd.diff, `after the limit ${groups}`).toEqual(before);
  }
});
