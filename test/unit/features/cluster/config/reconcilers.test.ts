import { pino } from "pino";
import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { feature } from "#features/cluster/config/feature.ts";
import { partialMember } from "#test/support/partial-member.ts";

const ping = "global mon_client_ping_timeout";
const hunt = "global mon_client_hunt_interval_max_multiple";
/** As `config dump` prints it. */
const older = { [ping]: "6.000000" };

/** A member whose daemon has just started; `look` runs the feature's reconcilers the given number of times. */
function started(before: Readonly<Record<string, string>>) {
  const config = { ...before };
  const state = { answers: true, votes: true, refuses: false, entries: [] as object[], calls: 0 };
  const commands: Pick<CephCommands, "configGet" | "configSet"> = {
    configGet: async (who, option) => {
      state.calls += 1;
      return config[`${who} ${option}`];
    },
    configSet: async (who, option, value) => {
      if (state.refuses) throw new Error("refused");
      config[`${who} ${option}`] = value;
    },
  };
  const member = partialMember({
    deps: { cephNode: { commands, access: null }, log: pino({ level: "silent" }) },
    journal: { entries: () => state.entries },
    cephView: state,
    voter: state,
  });
  const tasks = feature.reconcilers?.(member).filter(({ triggers }) => triggers.length === 0) ?? [];
  const look = async (times = 1): Promise<void> => {
    for (let n = 0; n < times; n++) {
      await Promise.allSettled(tasks.map(({ run }) => run(new AbortController().signal)));
    }
  };
  return { config, state, look };
}

it.each<[string, Record<string, string>, string | undefined]>([
  ["limits hunting where our ping timeout stands alone", older, "1.5"],
  ["keeps a user's limit", { ...older, [hunt]: "4.000000" }, "4.000000"],
  ["leaves a user's ping timeout alone", { [ping]: "20.000000" }, undefined],
  ["leaves a cluster without a ping timeout alone", {}, undefined],
])("%s, and then asks no more", async (_, before, limit) => {
  const { config, state, look } = started(before);
  await look();
  expect(config).toEqual({ ...before, [hunt]: limit });
  state.calls = 0;
  await look(3);
  expect(state.calls).toBe(0);
});

const adopted = { fsid: "00000000-0000-4000-8000-000000000000", monitors: [] };

it.each([
  ["Ceph is silent", { answers: false }],
  ["the member has no vote", { votes: false }],
  ["Ceph is adopted and not taken over", { entries: [{ kind: foundKind, body: { adopted } }] }],
])("asks nothing while %s", async (_, obstacle) => {
  const { config, state, look } = started(older);
  const usual = { ...state };
  Object.assign(state, obstacle);
  await look(20);
  expect(state.calls).toBe(0);
  Object.assign(state, usual);
  await look();
  expect(config[hunt]).toBe("1.5");
});

it.each([
  ["tries again after a failure", 4, "1.5"],
  ["gives up after five", 5, undefined],
])("%s", async (_, failures, limit) => {
  const { config, state, look } = started(older);
  state.refuses = true;
  await look(failures);
  state.refuses = false;
  await look();
  expect(config[hunt]).toBe(limit);
});
