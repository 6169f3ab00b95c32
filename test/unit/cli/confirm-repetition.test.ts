import { expect, test } from "vitest";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

test.each([
  ["up+replaying", true, "", false],
  ["up+replaying", true, "y", true],
  ["up+replaying", false, "", true],
  ["up+error", true, "", true],
])(
  "a resync of a copy that is %s (terminal: %s, answer: %j) runs: %s",
  async (state, isTerminal, answer, runs) => {
    await using api = await runServer();
    const { replicated } = api.operations;
    Object.assign(replicated, { images: replicated.images.map((one) => ({ ...one, image: "one", state })) });
    const io = new TestIo({ stdoutTTY: isTerminal, stderrTTY: isTerminal });
    Object.assign(io, { isInteractive: isTerminal, answers: [answer] });
    const { code } = await microceph(
      api.stateDir,
      "replication resync rbd images/one --yes-i-really-mean-it",
      io,
    );
    expect([code === 0, api.operations.inputOf("resyncReplication") !== undefined]).toEqual([runs, runs]);
  },
);
