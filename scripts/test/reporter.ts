// A reporter for vitest that sends progress and the final report to `runVitest`. Vitest's JSON report lacks uncaught
// errors, retries, and the time of the hooks, in which a lab test forms its cluster.
import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { Reporter, SerializedError, TestCase, TestModule } from "vitest/node";
import { emptyReport, mergeReports, nameOf, type Report } from "./report.ts";

export type ReporterMessage = { readonly progress: string } | { readonly report: Report };

/** The descriptor on which the reporter writes one message in each line. */
export const messageDescriptor = 3;
const progressIntervalMs = 20_000;

function send(message: ReporterMessage): void {
  appendFileSync(messageDescriptor, `${JSON.stringify(message)}\n`);
}

function errorText(errors: readonly SerializedError[]): string {
  const parts = errors.flatMap(({ stack, message, diff }) => [
    (stack?.includes(message) ? stack : message).replace(
      /\n +at .*(?:node_modules|node:|<anonymous>\)).*/g,
      "",
    ),
    ...(typeof diff === "string" ? [diff] : []),
  ]);
  return stripVTControlCharacters(parts.join("\n"));
}

function skipReason({ fullName, module, project }: TestCase, note: string | undefined): string {
  const given = note ?? /\(skipped: (.*?)\)(?: > |$)/.exec(fullName)?.[1];
  if (given !== undefined) return given;
  if (project.globalConfig.testNamePattern !== undefined) return "the command selects other tests";
  if (module.state() === "failed") return "an earlier step has failed";
  return "the test needs another user, or a program or kernel feature that is missing here";
}

function testReport(test: TestCase): Report {
  const result = test.result();
  const name = {
    file: test.module.relativeModuleId,
    test: test.fullName.replace(/ \(skipped: .*?\)(?= > |$)/, ""),
  };
  if (result.state === "skipped")
    return { ...emptyReport, skipped: [{ ...name, text: skipReason(test, result.note) }] };
  // A test that passes only on a retry has failed.
  if (result.state === "passed" && !test.diagnostic()?.retryCount) return { ...emptyReport, passed: 1 };
  return { ...emptyReport, failed: [{ ...name, text: errorText(result.errors ?? []) || "It did not end." }] };
}

function moduleReport(module: TestModule): Report {
  const file = module.relativeModuleId;
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const failed = errors.length === 0 ? [] : [{ file, test: "", text: errorText(errors) }];
  const { duration, collectDuration } = module.diagnostic();
  const durations = [{ file, seconds: (duration + collectDuration) / 1000 }];
  return mergeReports([
    { ...emptyReport, failed, durations },
    ...[...module.children.allTests()].map(testReport),
  ]);
}

// Vitest takes a reporter from its module's default export.
export default class MessageReporter implements Reporter {
  #files = 0;
  #ended = 0;
  #lastProgress = performance.now();

  onTestRunStart(files: readonly unknown[]): void {
    this.#files = files.length;
  }

  onTestCaseResult(test: TestCase): void {
    if (this.#files === 1 && testReport(test).passed > 0) send({ progress: `ok: ${test.name}` });
  }

  onTestModuleEnd(module: TestModule): void {
    this.#ended += 1;
    for (const failure of moduleReport(module).failed) send({ progress: `failed: ${nameOf(failure)}` });
    if (this.#ended === this.#files || performance.now() - this.#lastProgress < progressIntervalMs) return;
    this.#lastProgress = performance.now();
    send({ progress: `${this.#ended} of ${this.#files} files` });
  }

  onTestRunEnd(modules: readonly TestModule[], uncaught: readonly SerializedError[]): void {
    const failed = uncaught.map((error) => ({
      file: typeof error.VITEST_TEST_PATH === "string" ? relative(".", error.VITEST_TEST_PATH) : "vitest",
      test: "an error that no test caught",
      text: errorText([error]),
    }));
    send({ report: mergeReports([...modules.map(moduleReport), { ...emptyReport, failed }]) });
  }
}
