// Files of `.ci/run`, with the cases that need very large documents.
import { describe } from "vitest";

describe("epochs", async () => void (await import("#test/unit/state/document/epochs.test.ts")));
describe("synchronization", async () =>
  void (await import("#test/unit/state/document/document-sync.test.ts")));
