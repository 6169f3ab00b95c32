import { expect, test } from "vitest";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const machine = (name: string) => ({ id: name, name, address: `10.0.0.${name.at(-1)}`, isMember: true });

/** Runs `pool create` in the founding period. `late` joins while the first question waits. */
async function createPool(answers: string[] | null, late: string[] = []) {
  await using api = await runServer();
  const founders = [machine("n1"), machine("n2")];
  let isEnded = false;
  api.operations.founding = async () => ({ founders: isEnded ? null : founders });
  Object.assign(api.operations, {
    endFounding: async ({ confirmed }: { confirmed: string[] }) => {
      isEnded = true;
      const all = [...founders, ...late.map(machine)];
      return { founders: all, areConfirmed: all.every(({ id }) => confirmed.includes(id)) };
    },
  });
  const io = new TestIo({ stdoutTTY: answers !== null, stderrTTY: answers !== null });
  Object.assign(io, { answers: answers ?? [], isInteractive: answers !== null });
  const { code, stderr } = await microceph(api.stateDir, "pool create a", io);
  const isCreated = api.operations.calls.some(({ operation }) => operation === "createPool");
  return { code, stderr, isEnded, isCreated, questions: stderr.split("machines yours?").length - 1 };
}

test("a script is not asked, but sees the members", async () => {
  const outcome = await createPool(null);
  expect(outcome).toMatchObject({ code: 0, isEnded: true, isCreated: true, questions: 0 });
  expect(outcome.stderr).toContain("n2  10.0.0.2");
});

test.each([
  { answers: ["y"], late: [], isCreated: true, questions: 1 },
  { answers: ["n"], late: [], isCreated: false, questions: 1 },
  { answers: [""], late: [], isCreated: false, questions: 1 },
  { answers: ["y", "yes"], late: ["n3"], isCreated: true, questions: 2 },
  { answers: ["y", "no"], late: ["n3"], isCreated: false, questions: 2 },
])("a person answers $answers, and $late joins meanwhile", async ({ answers, late, ...expected }) => {
  const outcome = await createPool([...answers], late);
  expect(outcome).toMatchObject({ isEnded: true, ...expected });
  expect(outcome.stderr.includes("microceph cluster remove NAME --revoke")).toBe(!expected.isCreated);
});
