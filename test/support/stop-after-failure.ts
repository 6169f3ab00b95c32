import { beforeEach } from "vitest";

/** For a suite whose tests build on each other: after a failure, the later tests would only wait for their timeouts. */
export function stopAfterFailure(): void {
  beforeEach(({ task, skip }) => {
    const hasFailed = (task.suite ?? task.file).tasks.some(({ result }) => result?.state === "fail");
    skip(hasFailed, "an earlier step has failed");
  });
}
