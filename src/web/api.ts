import type { DraftOf, ReplyOf } from "#api/contract/endpoint.ts";
import type { Envelope, ErrorEnvelope } from "#api/contract/envelope.ts";
import type { Job, SucceededJob } from "#api/contract/jobs.ts";
import { outcomeOfJobError } from "#api/contract/outcome.ts";
import { waitingMs } from "#api/route.ts";
import {
  type PageCall,
  type PageChange,
  type PageInput,
  pageCalls,
} from "#features/admin/page-server/page-calls.ts";
import type { SessionReport } from "#features/admin/page-server/session-routes.ts";
import type { SetupReport } from "#features/admin/page-server/setup-routes.ts";
import { type Endpoints, routes } from "#features/routes.ts";
import { Refusal } from "./model/refusal.ts";
import { reloadIfOutdated } from "./reload.ts";

export { Refusal };

const sessionKey = "session";
/** The daemon answers within two seconds, unless the route allows more. */
const answerMs = 8_000;
/** A change waits longer than the daemon does, so that the user sees the daemon's answer even on a busy host. */
const changeMs = 60_000;
/** How long a job's node may be silent before the page stops following the job. */
const jobPatienceMs = 120_000;
/** The refusals of a daemon that is busy, restarting or briefly unreachable. */
const temporaryCodes = [
  "NO_ANSWER",
  "DEADLINE_EXCEEDED",
  "DAEMON_NOT_RUNNING",
  "PEER_UNREACHABLE",
  "TOO_MANY_CONNECTIONS",
  "CANCELLED",
];

/** Settles when the latest request for a new session has ended. */
let renewal: Promise<void> = Promise.resolve();

/** Sent on `document` when the server no longer accepts this browser's session. */
export const sessionEnded = "session-ended";

/** `run` precedes each call that stores data, and can refuse the call by throwing. `ConfirmMembers` sets it. */
export const beforeData = { run: async (): Promise<void> => undefined };

/** Ends the wait for a job that somebody has cancelled. */
export class Cancellation extends Refusal {}

/** Asks the node that serves this page, or the member `target`. `change.ts` makes changes. Throws a Refusal. */
export function call<Name extends Exclude<PageCall, PageChange>>(
  name: Name,
  input: PageInput<Name>,
  target?: string,
): Promise<ReplyOf<Endpoints[Name]>> {
  return request(name, input, undefined, target);
}

/** Only for `call` and `change`. */
export async function request<Name extends PageCall>(
  name: Name,
  input: PageInput<Name>,
  confirm: string | undefined,
  target?: string,
): Promise<ReplyOf<Endpoints[Name]>> {
  if (routes[name].storesData) await beforeData.run();
  const { changes } = pageCalls[name];
  const deadlineMs = (changes ? changeMs : answerMs) + waitingMs(routes[name], 1);
  try {
    return await post("/call", { name, input, target, confirm, id: crypto.randomUUID() }, deadlineMs);
  } catch (error) {
    const { code, message } = Refusal.of(error);
    if (code === "LOGIN_NEEDED") document.dispatchEvent(new Event(sessionEnded));
    if (code !== "NO_ANSWER" || !changes) throw error;
    throw new Refusal(
      code,
      `${message}, but it might have made the change`,
      "Check whether the change was made before you try again.",
    );
  }
}

/** Follows a job to its end, also while its node is busy or restarts. Throws the job's error. */
export async function finish<Result>(
  started: Job<Result>,
  tell: (step: string, percent: number) => void,
  target?: string,
): Promise<SucceededJob<Result>> {
  let job: Job = started;
  let answeredAt = performance.now();
  const owner = target ?? (job.state === "running" ? await servingMember() : undefined);
  while (job.state === "running") {
    tell(job.step, job.progress);
    try {
      job = await call("waitForJob", { id: job.id, timeout: 1 }, owner);
      answeredAt = performance.now();
    } catch (error) {
      const { code, message } = Refusal.of(error);
      if (!temporaryCodes.includes(code)) throw error;
      if (performance.now() - answeredAt > jobPatienceMs) {
        throw new Refusal(code, `${message}; the work continues when the node is available again`);
      }
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
  }
  if (job.error === null) return job as SucceededJob<Result>;
  const { code, message } = job.error;
  throw outcomeOfJobError(job.error).kind === "cancelled"
    ? new Cancellation(code, message)
    : Refusal.reported(job.error);
}

/** A job belongs to one member, but the virtual IP and the cluster's name can move to another member while it runs. */
async function servingMember(): Promise<string | undefined> {
  const self = (await call("mesh", {}).catch(() => undefined))?.self;
  return self?.state === "member" ? self.id : undefined;
}

/** The session of this browser; null if it has none. */
export function storedSession(): string | null {
  return localStorage.getItem(sessionKey);
}

export function storeSession(session: string): void {
  localStorage.setItem(sessionKey, session);
}

/** Calls a route that answers with a new session, and stores that session. Throws a Refusal. */
export function obtainSession(
  path: "/login" | "/sign-in" | "/own/password" | "/own/two-step",
  body: object,
): Promise<void> {
  const obtained = send<{ readonly session: string }>(path, body, changeMs).then(({ session }) =>
    storeSession(session),
  );
  renewal = obtained.catch(() => undefined);
  return obtained;
}

export function changeSharePassword(
  request: DraftOf<Endpoints["changeUserPassword"]>,
): Promise<{ readonly applied: boolean }> {
  return send("/share-password", request, changeMs);
}

/** Calls a route of the setup, whose secret is in the body. Only `/setup` has a reply. Throws a Refusal. */
export function sendSetup(
  path: "/setup" | "/setup/join" | "/setup/line" | "/setup/account",
  body: object,
): Promise<SetupReport> {
  return send(path, body, changeMs);
}

export function describeSession(): Promise<SessionReport> {
  return post("/session", {}, answerMs);
}

export async function logOut(): Promise<void> {
  await send("/logout", {}, answerMs).catch(() =>
    alert("This browser is signed out, but the node did not confirm that the session has ended."),
  );
  localStorage.removeItem(sessionKey);
  location.reload();
}

/** A new password ends the previous session before the new one arrives, so a refused request tries the new session. */
async function post<Reply>(path: string, body: object, deadlineMs: number): Promise<Reply> {
  const used = storedSession();
  try {
    return await send(path, body, deadlineMs);
  } catch (error) {
    if (Refusal.of(error).code !== "LOGIN_NEEDED") throw error;
    await renewal;
    if (storedSession() === used) throw error;
    return send(path, body, deadlineMs);
  }
}

async function send<Reply>(path: string, body: object, deadlineMs: number): Promise<Reply> {
  const envelope: Partial<Envelope> = await fetch(path, {
    method: "POST",
    headers: { "content-type": "application/json", authorization: `Bearer ${storedSession()}` },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(deadlineMs),
  })
    .then((answer) => {
      reloadIfOutdated(answer);
      return answer.json();
    })
    .catch(() => {
      throw new Refusal("NO_ANSWER", `the node at ${location.hostname} does not answer`);
    });
  if (envelope.type === undefined) {
    throw new Refusal("NOT_FOUND", "a node with another version answers at this address; reload the page");
  }
  if (envelope.type !== "error") return envelope.metadata as Reply;
  const { error, metadata } = envelope as ErrorEnvelope;
  throw Refusal.reported({ ...metadata, message: error });
}
