import { describe, expect, it } from "vitest";
import { problemAndRemedy } from "../../../../../src/features/monitoring/incidents/words.ts";

describe("problemAndRemedy", () => {
  it.each([
    "cannot use sftp://nas//backup: ssh: connect to host nas port 22: Connection refused",
    "cannot use s3:https://nas/backup: dial tcp 192.0.2.7:443: connect: no route to host",
  ])("keeps the cause that another program reported: %s", (problem) => {
    const remedy = "connect and mount the disk, or check the server";
    expect(problemAndRemedy(`${problem}; ${remedy}`)).toEqual({ problem, remedy });
  });

  it("finds no remedy in a text that gives none", () => {
    expect(problemAndRemedy("osd.3 is down")).toEqual({ problem: "osd.3 is down", remedy: null });
  });
});
