// Runs a GitHub workflow's own shell steps on this machine, each job in a fresh directory. It imitates the four actions
// that the release workflow uses, and the part of the expression language that its conditions need.
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { capture, run } from "#scripts/lab/run.ts";
import type { GithubStandIn } from "./github-stand-in.ts";

type Texts = Readonly<Record<string, string>>;

interface Step {
  readonly id?: string;
  readonly if?: string;
  readonly uses?: string;
  readonly with?: Texts;
  readonly run?: string;
  readonly env?: Texts;
}

interface Job {
  readonly if?: string;
  readonly needs?: string | readonly string[];
  readonly environment?: string;
  readonly permissions?: Texts;
  readonly outputs?: Texts;
  readonly env?: Texts;
  readonly steps: readonly Step[];
}

export interface Trigger {
  readonly event_name: "push" | "schedule" | "workflow_dispatch";
  readonly ref_name: string;
  readonly inputs?: Texts;
}

export interface RunnerOptions {
  readonly github: GithubStandIn;
  /** The files of a fresh checkout. */
  readonly tree: string;
  readonly work: string;
  /** These variables take precedence over the workflow's. A job gets no others from this machine. */
  readonly variables: Texts;
  /** The secrets of the environment `release`. */
  readonly secrets: Texts;
  readonly vars: Texts;
}

interface JobResult {
  readonly result: "success" | "failure" | "skipped";
  readonly outputs: Texts;
}

function evaluate(expression: string, contexts: object): unknown {
  const path = /'[^']*'|\b[a-z]\w*(?:\.\w+)+/g;
  const code = expression.replace(path, (text) =>
    text.startsWith("'") ? text : `(${text.replaceAll(".", "?.")} ?? "")`,
  );
  return runInNewContext(code, { always: () => true, cancelled: () => false, ...contexts });
}

function expand(texts: Texts | undefined, contexts: object): Record<string, string> {
  return Object.fromEntries(
    Object.entries(texts ?? {}).map(([name, text]) => [
      name,
      String(text).replace(/\$\{\{(.*?)\}\}/g, (_, expression) => String(evaluate(expression, contexts))),
    ]),
  );
}

/** A condition without a status function also requires that everything before it has succeeded. */
function isMet(condition: string | undefined, hasSucceeded: boolean, contexts: object): boolean {
  const expression = (condition ?? "true").replace(/^\$\{\{|\}\}$/g, "");
  return (hasSucceeded || /always\(|cancelled\(/.test(expression)) && Boolean(evaluate(expression, contexts));
}

/** @returns a text such as `plan: success, build: skipped`, and the output of all steps */
export async function runWorkflow(
  file: string,
  trigger: Trigger,
  options: RunnerOptions,
): Promise<{ readonly results: string; readonly log: string }> {
  const workflow = parse(readFileSync(file, "utf8")) as {
    jobs: Record<string, Job>;
    env: Texts;
    permissions: Texts;
  };
  const directory = mkdtempSync(join(options.work, "run-"));
  const needs: Record<string, JobResult> = {};
  writeFileSync(join(directory, "log"), "");
  for (const [name, job] of Object.entries(workflow.jobs)) {
    const hasSucceeded = [job.needs ?? []].flat().every((other) => needs[other]?.result === "success");
    const complete = { permissions: workflow.permissions, ...job, env: { ...workflow.env, ...job.env } };
    needs[name] = isMet(job.if, hasSucceeded, { github: trigger, needs })
      ? await runJob(complete, { trigger, needs, directory }, options)
      : { result: "skipped", outputs: {} };
  }
  const results = Object.entries(needs).map(([name, { result }]) => `${name}: ${result}`);
  return { results: results.join(", "), log: readFileSync(join(directory, "log"), "utf8") };
}

async function runJob(
  job: Job,
  { trigger, needs, directory }: { trigger: Trigger; needs: object; directory: string },
  { github, tree, variables, secrets, vars }: RunnerOptions,
): Promise<JobResult> {
  const home = mkdtempSync(join(directory, "job-"));
  const workspace = join(home, "workspace");
  mkdirSync(workspace);
  const steps: Record<string, { outputs: Texts }> = {};
  const jobContexts = {
    github: { ...trigger, token: github.issueToken(job.permissions ?? {}) },
    ...{ needs, steps, vars, inputs: trigger.inputs, runner: { temp: home } },
    secrets: job.environment === "release" ? secrets : {},
  };
  const contexts = { ...jobContexts, env: expand(job.env, jobContexts) };
  let hasSucceeded = true;
  for (const step of job.steps) {
    if (!isMet(step.if, hasSucceeded, contexts)) continue;
    const { name = "", path = "" } = expand(step.with, contexts);
    const action = step.uses?.split("@")[0];
    if (action === "actions/checkout")
      await run("cp", ["-al", `${tree}/.`, workspace], { deadlineMs: 120_000 });
    if (action === "actions/upload-artifact" && existsSync(join(workspace, path)))
      cpSync(join(workspace, path), join(directory, name), { recursive: true });
    if (action === "actions/download-artifact")
      cpSync(join(directory, name), join(workspace, path), { recursive: true });
    if (step.run === undefined) continue;
    const output = join(home, "output");
    writeFileSync(output, "");
    const env = {
      ...{ ...contexts.env, ...expand(step.env, contexts), ...github.variables, ...variables },
      ...{ GITHUB_OUTPUT: output, GITHUB_EVENT_NAME: trigger.event_name, GITHUB_ACTOR: "maintainer" },
      ...{ RUNNER_TEMP: home, REGISTRY_AUTH_FILE: join(home, "auth.json") },
    };
    const assignments = Object.entries(env).map((pair) => pair.join("="));
    const command = ["-i", "-C", workspace, ...assignments, "bash", "-e", "-c", step.run];
    const { exitCode, stdout, stderr } = await capture("env", command, { deadlineMs: 1_800_000 });
    appendFileSync(join(directory, "log"), `$ ${step.run}\n${stdout}${stderr}`);
    hasSucceeded &&= exitCode === 0;
    const lines = readFileSync(output, "utf8").split("\n");
    steps[step.id ?? ""] = { outputs: Object.fromEntries(lines.map((line) => line.split("="))) };
  }
  return { result: hasSucceeded ? "success" : "failure", outputs: expand(job.outputs, contexts) };
}
