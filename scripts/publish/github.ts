// The parts of GitHub's REST API that a publication uses.
import { createWriteStream, mkdirSync, openAsBlob } from "node:fs";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { ReleaseError } from "../release/release-error.ts";

/** A file of a release. */
export interface Asset {
  readonly id: number;
  readonly name: string;
  /** A failed upload can leave an asset in another state than `uploaded`, and that asset still occupies its name. */
  readonly state: string;
  /** `sha256:HASH` */
  readonly digest: string | null;
}

export interface GithubRelease {
  readonly id: number;
  readonly body: string | null;
  readonly upload_url: string;
}

const pageSize = 100;
const requestTimeoutMs = 20 * 60_000;

/** Throws USAGE, because no address has a default. */
export function workflowVariable(name: string): string {
  const value = process.env[name];
  if (value) return value;
  throw new ReleaseError(
    "USAGE",
    `${name} is not set. This command is a step of the release workflow: see docs/publish.md.`,
  );
}

/** The repository in which the workflow runs. Every method throws GITHUB_FAILED. */
export class Github {
  /** `OWNER/NAME` */
  readonly repository: string = workflowVariable("GITHUB_REPOSITORY");
  readonly pageUrl: string = `${workflowVariable("GITHUB_SERVER_URL")}/${this.repository}`;
  /** Anybody can download an asset from `downloadUrl/TAG/NAME`. */
  readonly downloadUrl: string = `${this.pageUrl}/releases/download`;
  readonly #apiUrl = `${workflowVariable("GITHUB_API_URL")}/repos/${this.repository}`;
  readonly #token = workflowVariable("GITHUB_TOKEN");

  async call<Reply>(method: string, path: string, body?: object): Promise<Reply> {
    const headers = { "Content-Type": "application/json" };
    const response = await this.#send(method, `${this.#apiUrl}/${path}`, headers, JSON.stringify(body));
    return JSON.parse((await response.text()) || "null");
  }

  /** All pages of a list. */
  async list<Item>(path: string): Promise<Item[]> {
    const items: Item[] = [];
    for (let page = 1; items.length === (page - 1) * pageSize; page += 1)
      items.push(...(await this.call<Item[]>("GET", `${path}?per_page=${pageSize}&page=${page}`)));
    return items;
  }

  /** Null if the tag has no release. */
  async release(tag: string): Promise<GithubRelease | null> {
    const url = `${this.#apiUrl}/releases/tags/${encodeURIComponent(tag)}`;
    const response = await this.#send("GET", url, {}, undefined, 404);
    return response.ok ? ((await response.json()) as GithubRelease) : null;
  }

  async upload(release: GithubRelease, name: string, path: string): Promise<Asset> {
    const url = `${release.upload_url.replace(/\{.*/, "")}?name=${encodeURIComponent(name)}`;
    const headers = { "Content-Type": "application/octet-stream" };
    return (await (await this.#send("POST", url, headers, await openAsBlob(path))).json()) as Asset;
  }

  /** Downloads by the asset's ID, so that no cache can answer with an earlier file of the same name. */
  async download({ id }: Asset, path: string): Promise<void> {
    const url = `${this.#apiUrl}/releases/assets/${id}`;
    const { body } = await this.#send("GET", url, { Accept: "application/octet-stream" });
    mkdirSync(dirname(path), { recursive: true });
    await pipeline(body ?? [], createWriteStream(path));
  }

  async #send(
    method: string,
    url: string,
    headers: Readonly<Record<string, string>>,
    body?: string | Blob,
    toleratedStatus?: number,
  ): Promise<Response> {
    const failure = (reason: string): ReleaseError =>
      new ReleaseError(
        "GITHUB_FAILED",
        `The request ${method} ${url} failed: ${reason}. Run the failed job again.`,
      );
    const response = await fetch(url, {
      method,
      headers: {
        Accept: "application/vnd.github+json",
        Authorization: `Bearer ${this.#token}`,
        // Reading a package blocks this process for so long that it would not notice the end of an idle connection.
        Connection: "close",
        "X-GitHub-Api-Version": "2022-11-28",
        ...headers,
      },
      body: body ?? null,
      signal: AbortSignal.timeout(requestTimeoutMs),
    }).catch((error: Error) => {
      throw failure(String(error.cause ?? error));
    });
    if (response.ok || response.status === toleratedStatus) return response;
    throw failure(`HTTP status ${response.status} ${(await response.text()).slice(0, 300)}`);
  }
}
