// The simulations that kill a daemon, at every step. `.ci/run` takes a sample of the steps.
import { describe, vi } from "vitest";

vi.setConfig({ testTimeout: 1_800_000 });

describe("bootstrap and disks", async () => void (await import("#test/sim/ceph/crash.test.ts")));
describe("membership", async () => void (await import("#test/sim/ceph/membership-crash.test.ts")));
describe("recovery", async () => void (await import("#test/sim/recovery/recovery-crash.test.ts")));
