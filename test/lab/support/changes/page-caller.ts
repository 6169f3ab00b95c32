import type { ReplyOf } from "#api/contract/endpoint.ts";
import type { Envelope } from "#api/contract/envelope.ts";
import type { Job } from "#api/contract/jobs.ts";
import {
  type Outcome,
  type OutcomeKind,
  outcomeOfJobError,
  outcomeOfRequestError,
} from "#api/contract/outcome.ts";
import { codedError, errorFromEnvelope } from "#api/envelopes.ts";
import { actionOf } from "#features/admin/accounts/activity-text.ts";
import {
  confirmationOf,
  type PageCall,
  type PageChange,
  type PageInput,
} from "#features/admin/page-server/page-calls.ts";
import { type ChangeResult, hasStartedJob, outcomeOf } from "#features/outcomes.ts";
import type { Endpoints } from "#features/routes.ts";
import { minutes } from "../cluster.ts";
import type { Lab } from "../lab.ts";

/** Makes the requests of an administrator's browser to the page's server on one member. */
export class PageCaller {
  /** What the history must list. */
  readonly made: { readonly action: string; readonly kind: OutcomeKind }[] = [];
  readonly #lab: Lab;
  readonly #node: string;
  #session = "";

  private constructor(lab: Lab, node: string) {
    this.#lab = lab;
    this.#node = node;
  }

  static async on(lab: Lab, node: string): Promise<PageCaller> {
    const caller = new PageCaller(lab, node);
    const code = /#login=(\S+)/.exec(await lab.run(node, ["microceph", "ui"], minutes(2)))?.[1];
    caller.#session = ((await caller.post("/login", { code })) as { session: string }).session;
    return caller;
  }

  async post(path: string, body: object): Promise<unknown> {
    const [address] = this.#lab.hosts.node(this.#node).record.address.split("/");
    const headers = ["-H", "content-type: application/json", "-H", `authorization: Bearer ${this.#session}`];
    const command = [
      "curl",
      "-sSk",
      ...headers,
      "-d",
      JSON.stringify(body),
      `https://${address}:7445${path}`,
    ];
    const envelope = (await this.#lab.json(this.#node, command, minutes(6))) as Envelope;
    if (envelope.type === "error") throw errorFromEnvelope(envelope);
    return envelope.metadata;
  }

  ask<Name extends PageCall>(
    name: Name,
    input: object = {},
    target?: string,
  ): Promise<ReplyOf<Endpoints[Name]>> {
    const confirm = confirmationOf(name, input) ?? undefined;
    return this.post("/call", { name, input, target, confirm }) as Promise<ReplyOf<Endpoints[Name]>>;
  }

  /** The outcome that the page shows. `onStart` receives the job, if the change starts one. */
  async change<Name extends PageChange>(
    name: Name,
    input: PageInput<Name>,
    target?: string,
    onStart?: (job: Job) => Promise<unknown>,
  ): Promise<Outcome> {
    const ofResult = (result: unknown): Outcome =>
      outcomeOf(name, result as ChangeResult<Name>, input, target);
    const follow = async (reply: unknown): Promise<Outcome> => {
      if (!hasStartedJob(name, reply)) return ofResult(reply);
      await onStart?.(reply);
      let job = reply;
      while (job.state === "running") job = await this.ask("waitForJob", { id: job.id, timeout: 20 }, target);
      return job.error === null ? ofResult(job.result) : outcomeOfJobError(job.error);
    };
    const outcome = await this.ask(name, input, target).then(follow, (error: unknown) =>
      outcomeOfRequestError(codedError(error)),
    );
    this.made.push({ action: actionOf(name, { ...input }), kind: outcome.kind });
    return outcome;
  }
}
