// The three ways in which a request reaches the daemon.
import type { Job } from "#api/contract/jobs.ts";
import { confirmationOf, type PageCall, pageCalls } from "#features/admin/page-server/page-calls.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import type { WebPage } from "#test/lab/support/web-page.ts";
import type { Case } from "./cases.ts";
import type { Office } from "./office.ts";

export const channels = ["socket", "command", "page"] as const;
export type Channel = (typeof channels)[number];

/** The function that performs the case through the channel, to the end of its job. Null if the channel lacks the case. */
export function performer(
  channel: Channel,
  one: Case,
  office: Office,
  page: WebPage,
): (() => Promise<unknown>) | null {
  const { route, input = {}, command } = one;
  const { api, lab } = office;
  if (channel === "socket") {
    const call = api[route] as (input: object) => Promise<unknown>;
    return async () => finish(await call(input), (job) => api.waitForJob({ id: job.id, timeout: 20 }));
  }
  if (channel === "command") {
    const options = { ...minutes(5), input: "first password\n" };
    // `status` and `doctor` exit with 1 if they have found something.
    const ending = command === "doctor" || command === "status" ? " || [ $? = 1 ]" : "";
    return command === undefined
      ? null
      : () => lab.run("n1", ["sh", "-c", `microceph ${command}${ending}`], options);
  }
  const fields: readonly string[] | undefined = pageCalls[route as PageCall]?.fields;
  if (fields === undefined || Object.keys(input).some((field) => !fields.includes(field))) return null;
  return async () =>
    finish(await post(page, route as PageCall, input), (job) =>
      post(page, "waitForJob", { id: job.id, timeout: 5 }),
    );
}

async function post({ page }: WebPage, name: PageCall, input: object): Promise<unknown> {
  const body = JSON.stringify({
    name,
    input,
    confirm: confirmationOf(name, input) ?? undefined,
    id: crypto.randomUUID(),
  });
  const reply = await page.evaluate<{ type: string; error: string; metadata: unknown }>(`fetch("/call", {
    method: "POST",
    headers: { "content-type": "application/json", authorization: "Bearer " + localStorage.session },
    body: ${JSON.stringify(body)},
  }).then((response) => response.json())`);
  if (reply.type === "error") throw new Error(reply.error);
  return reply.metadata;
}

async function finish(reply: unknown, poll: (job: Job) => Promise<unknown>): Promise<void> {
  let job = reply as Job | null;
  while (job?.state === "running" && job.kind !== undefined) job = (await poll(job)) as Job;
  if (job?.state === "failure" && job.error) throw new Error(job.error.message);
}
