import { pino } from "pino";
import { expect, it } from "vitest";
import { MemberLife } from "../../../src/node/member-life.ts";

it("begins no transition before the daemon has started", async () => {
  const done: string[] = [];
  const life = new MemberLife({
    log: pino({ level: "silent" }),
    node: { membership: { lifecycle: { state: "fresh" } } },
    announce: () => done.push("transition"),
  } as unknown as ConstructorParameters<typeof MemberLife>[0]);
  const started = Promise.withResolvers<void>();
  life.beginAfter(started.promise);
  const made = life.removed();
  await new Promise(setImmediate);
  done.push("started");
  started.resolve();
  await made;
  expect(done).toEqual(["started", "transition"]);
});
