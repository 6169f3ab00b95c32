// A local stand-in for GitHub's releases and issues, written from GitHub's documentation. It also stands in for Debian's
// snapshot service, and for a Debian mirror without any package.
import { hash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

interface StoredAsset {
  id: number;
  tag: string;
  name: string;
  state: "uploaded" | "starter";
  content: Uint8Array;
}

export interface GithubState {
  lastId: number;
  releases: { id: number; tag_name: string; body: string | null; prerelease: boolean }[];
  assets: StoredAsset[];
  issues: { number: number; title: string; body: string; state: string; user: { login: string } }[];
}

interface Reply {
  readonly status: number;
  readonly json?: unknown;
  readonly content?: Uint8Array;
  readonly location?: string;
}

const notFound: Reply = { status: 404, json: { message: "Not Found" } };
const invalid: Reply = { status: 422, json: { message: "Validation Failed" } };

/** The permission that a request needs in order to change something. */
const scopes: Readonly<Record<string, string>> = {
  releases: "contents",
  issues: "issues",
  actions: "actions",
};

export class GithubStandIn {
  /** Capital letters, because a registry refuses them. */
  readonly repository = "Some-Owner/Mesh";
  state: GithubState = { lastId: 0, releases: [], assets: [], issues: [] };
  /** The requests that have asked for a change. */
  writes: string[] = [];
  /** The number of the write that fails. A failed upload leaves an empty asset, and any other write takes effect. */
  failingWrite: number | null = null;
  /** Whether the writes after the failed one have no effect, as if the job had been killed. */
  staysDown = false;
  /** Where owners reach the two servers, if that is not on this machine's loopback interface. */
  publicOrigins: readonly [web: string, storage: string] | null = null;
  /** Downloads are redirected to a second origin, which must not get the token. */
  readonly #servers = [
    this.#server((request) => this.#answer(request)),
    this.#server((request) => this.#storage(request)),
  ] as const;
  readonly #tokens = new Map<string, Readonly<Record<string, string>>>();

  static async start(): Promise<GithubStandIn> {
    const standIn = new GithubStandIn();
    await Promise.all(standIn.#servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
    return standIn;
  }

  get url(): string {
    return this.#origin(0);
  }

  get downloadUrl(): string {
    return `${this.#publicOrigin(0)}/${this.repository}/releases/download`;
  }

  /** Answers a request that another server has received for one of `publicOrigins`. */
  handle(request: IncomingMessage, response: ServerResponse): void {
    const isStorage = request.headers.host === new URL(this.#publicOrigin(1)).host;
    this.#servers[isStorage ? 1 : 0].emit("request", request, response);
  }

  /** The variables with which GitHub tells a job where it runs. */
  get variables(): Record<string, string> {
    return {
      GITHUB_REPOSITORY: this.repository,
      GITHUB_SERVER_URL: this.#publicOrigin(0),
      GITHUB_API_URL: `${this.url}/api`,
    };
  }

  issueToken(permissions: Readonly<Record<string, string>>): string {
    const token = randomUUID();
    this.#tokens.set(`Bearer ${token}`, permissions);
    return token;
  }

  /** The asset that anybody can download from `downloadUrl/PATH`. */
  asset(path: string): StoredAsset | undefined {
    return this.state.assets.find(
      ({ tag, name, state }) => `${tag}/${name}` === path && state === "uploaded",
    );
  }

  text(path: string): string {
    return Buffer.from(this.asset(path)?.content ?? []).toString();
  }

  close(): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  #origin(index: 0 | 1): string {
    return `http://127.0.0.1:${(this.#servers[index].address() as AddressInfo).port}`;
  }

  #publicOrigin(index: 0 | 1): string {
    return this.publicOrigins?.[index] ?? this.#origin(index);
  }

  #server(answer: (request: IncomingMessage) => Reply | Promise<Reply>): Server {
    return createServer(async (request: IncomingMessage, response: ServerResponse) => {
      const { status, json, content, location } = await answer(request);
      const body = content ?? JSON.stringify(json) ?? "";
      response.writeHead(status, {
        "Content-Length": Buffer.byteLength(body),
        ...(location && { location }),
      });
      response.end(body);
    });
  }

  #redirect(asset: StoredAsset | undefined, origin: string): Reply {
    if (asset === undefined) return notFound;
    return {
      status: 302,
      location: `${origin}/${asset.id}?sig=a%2Bb%3D&name=attachment%3B%20${asset.name}`,
    };
  }

  #storage({ url = "", headers }: IncomingMessage): Reply {
    if (headers.authorization !== undefined) return { status: 400 };
    const asset = this.state.assets.find(({ id }) => url.startsWith(`/${id}?sig=`));
    return asset === undefined ? notFound : { status: 200, content: asset.content };
  }

  async #answer(request: IncomingMessage): Promise<Reply> {
    const { method = "GET", headers } = request;
    const url = new URL(request.url ?? "", this.url);
    const body = await buffer(request);
    const below = (prefix: string): string | null =>
      url.pathname.startsWith(prefix) ? decodeURIComponent(url.pathname.slice(prefix.length)) : null;
    const download = below(`/${this.repository}/releases/download/`);
    if (download !== null) return this.#redirect(this.asset(download), this.#publicOrigin(1));
    const snapshot = below("/snapshot/");
    if (snapshot !== null) return this.#snapshot(snapshot);
    const path = below(`/api/repos/${this.repository}/`) ?? below("/uploads/");
    if (path === null) return notFound;
    const permissions = this.#tokens.get(headers.authorization ?? "");
    if (permissions === undefined) return { status: 401, json: { message: "Bad credentials" } };
    if (method === "GET") return this.#read(path, url.searchParams, headers.accept);
    if (permissions[scopes[path.split("/")[0] ?? ""] ?? ""] !== "write")
      return { status: 403, json: { message: "Resource not accessible by integration" } };
    if (this.staysDown && this.writes.length === this.failingWrite) return { status: 502 };
    const fails = this.writes.push(`${method} ${path}${url.search}`) === this.failingWrite;
    if (below("/uploads/") !== null && headers["content-length"] === undefined) return { status: 411 };
    const reply =
      below("/uploads/") === null
        ? this.#write(`${method} ${path}`, JSON.parse(body.toString() || "{}"))
        : this.#upload(path, url.searchParams.get("name") ?? "", fails ? null : body);
    return fails ? { status: 502 } : reply;
  }

  #read(path: string, query: URLSearchParams, accept: string | undefined): Reply {
    const { releases, assets, issues } = this.state;
    const size = Math.min(100, Number(query.get("per_page") ?? 30));
    const page = (items: readonly object[]): Reply => ({
      status: 200,
      json: items.slice((Number(query.get("page") ?? 1) - 1) * size).slice(0, size),
    });
    if (path === "issues") return page(issues.filter(({ state }) => state === "open"));
    const asset = assets.find(({ id }) => path === `releases/assets/${id}`);
    if (asset !== undefined)
      return accept === "application/octet-stream"
        ? this.#redirect(asset, this.#origin(1))
        : { status: 200, json: assetJson(asset) };
    for (const release of releases) {
      if (path === `releases/tags/${release.tag_name}`)
        return { status: 200, json: this.#releaseJson(release) };
      if (path === `releases/${release.id}/assets`)
        return page(assets.filter(({ tag }) => tag === release.tag_name).map(assetJson));
    }
    return notFound;
  }

  #write(request: string, fields: Record<string, never>): Reply {
    const { state } = this;
    if (request === "PUT actions/workflows/release.yml/enable") return { status: 204 };
    if (request === "POST releases") {
      const tag = `${fields.tag_name}/`;
      // Git cannot have a tag below another tag.
      if (state.releases.some(({ tag_name }) => tag.startsWith(`${tag_name}/`) || tag_name.startsWith(tag)))
        return invalid;
      const release = { id: ++state.lastId, tag_name: "", body: null, prerelease: false, ...fields };
      state.releases.push(release);
      return { status: 201, json: this.#releaseJson(release) };
    }
    if (request === "POST issues") {
      const user = { login: "github-actions[bot]" };
      state.issues.push({ number: ++state.lastId, title: "", body: "", state: "open", user, ...fields });
      return { status: 201, json: state.issues.at(-1) };
    }
    const patched =
      state.issues.find(({ number }) => request === `PATCH issues/${number}`) ??
      state.releases.find(({ id }) => request === `PATCH releases/${id}`);
    if (patched !== undefined) return { status: 200, json: Object.assign(patched, fields) };
    const asset = state.assets.find(({ id }) => request.endsWith(` releases/assets/${id}`));
    if (asset === undefined) return notFound;
    if (request.startsWith("DELETE")) {
      state.assets.splice(state.assets.indexOf(asset), 1);
      return { status: 204 };
    }
    if (state.assets.some(({ tag, name }) => tag === asset.tag && name === fields.name)) return invalid;
    return { status: 200, json: assetJson(Object.assign(asset, fields)) };
  }

  #upload(path: string, givenName: string, content: Buffer | null): Reply {
    const { state } = this;
    const tag = state.releases.find(({ id }) => path === `releases/${id}/assets`)?.tag_name;
    if (tag === undefined) return notFound;
    const name = givenName.replace(/[^\w.-]/g, ".").replace(/^\.+|\.+$/g, "");
    if (state.assets.some((asset) => asset.tag === tag && asset.name === name)) return invalid;
    if (content?.length === 0) return invalid;
    const asset: StoredAsset = {
      ...{ id: ++state.lastId, tag, name },
      state: content === null ? "starter" : "uploaded",
      content: content ?? Buffer.alloc(0),
    };
    state.assets.push(asset);
    return { status: 201, json: assetJson(asset) };
  }

  #releaseJson(release: GithubState["releases"][number]): object {
    return { ...release, upload_url: `${this.url}/uploads/releases/${release.id}/assets{?name,label}` };
  }

  /** Every source package consists of one file with the same content, except that the package `lost` is unknown. */
  #snapshot(path: string): Reply {
    const content = Buffer.from("source\n");
    const sha1 = hash("sha1", content);
    if (path === `file/${sha1}`) return { status: 200, content };
    const name = /^mr\/package\/([^/]+)\/[^/]+\/srcfiles$/.exec(path)?.[1];
    if (name === undefined || name === "lost") return notFound;
    return { status: 200, json: { fileinfo: { [sha1]: [{ name: `${name}.dsc` }] } } };
  }
}

function assetJson({ id, name, state, content }: StoredAsset): object {
  return { id, name, state, digest: state === "uploaded" ? `sha256:${hash("sha256", content)}` : null };
}
