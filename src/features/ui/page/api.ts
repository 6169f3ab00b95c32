import type { DraftOf, ReplyOf } from "../../../api/contract/endpoint.ts";
import type { Envelope, ErrorEnvelope } from "../../../api/contract/envelope.ts";
import type { Job } from "../../../api/contract/jobs.ts";
import { waitingMs } from "../../../api/route.ts";
import { type Endpoints, routes } from "../../routes.ts";
import type { PageCall } from "../page-calls.ts";

const sessionKey = "session";
/** The daemon answers within two seconds, but for routes that say otherwise. */
const answerMs = 8_000;

/** What the daemon refused, or, with the code NO_ANSWER, that it said nothing. */
export class Refusal extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }

  static of(error: unknown): Refusal {
    return error instanceof Refusal ? error : new Refusal("INTERNAL", String(error));
  }
}

/** Ask the API of the node that serves this page, or of the member `target`. Throws a Refusal. */
export function call<Name extends PageCall>(
  name: Name,
  input: DraftOf<Endpoints[Name]>,
  target?: string,
): Promise<ReplyOf<Endpoints[Name]>> {
  return post("/call", { name, input, target }, answerMs + waitingMs(routes[name], 1));
}

/** Follow a job to its end. Throws its error. */
export async function finish(started: Job, tell: (step: string) => void, target?: string): Promise<Job> {
  let job = started;
  while (job.state === "running") {
    tell(job.step);
    job = await call("waitForJob", { id: job.id, timeout: 1 }, target);
  }
  if (job.error !== null) throw new Refusal(job.error.code, job.error.message);
  return job;
}

export async function logIn(code: string): Promise<void> {
  const { session } = await post<{ readonly session: string }>("/login", { code }, answerMs);
  localStorage.setItem(sessionKey, session);
}

export async function logOut(): Promise<void> {
  await post("/logout", {}, answerMs).catch(() =>
    alert("This browser is signed out, but the node did not confirm that the session has ended."),
  );
  localStorage.removeItem(sessionKey);
  location.reload();
}

async function post<Reply>(path: string, body: object, deadlineMs: number): Promise<Reply> {
  const envelope: Envelope = await fetch(path, {
    method: "POST",
    headers: {
      "content-type": "application/json",
      authorization: `Bearer ${localStorage.getItem(sessionKey)}`,
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(deadlineMs),
  })
    .then((answer) => answer.json())
    .catch(() => {
      throw new Refusal("NO_ANSWER", `the node at ${location.hostname} does not answer`);
    });
  if (envelope.type === "error") throw new Refusal((envelope as ErrorEnvelope).metadata.code, envelope.error);
  return envelope.metadata as Reply;
}
