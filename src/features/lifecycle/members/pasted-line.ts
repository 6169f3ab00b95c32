// Reads the line from `cluster add` without running it. A stick can be years older than the cluster, so later versions
// must keep these parts of the line.
import type { ApiClient } from "#api/client.ts";
import type { Job } from "#api/contract/jobs.ts";
import type { Draft } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { tokenJoinRequest } from "./contract.ts";

const ending = /;put;\}'sh(.+)(http:\/\/[^']+?)'?shut&&echo([\w-]+)\|/;

/**
 * Returns the request with which a machine of this architecture follows the line. Throws USAGE. No value contains white
 * space, so the line breaks that a mail program has added are ignored.
 */
export function requestOfLine(pasted: string, architecture: string): Draft<typeof tokenJoinRequest> {
  const line = pasted.replace(/\s/g, "");
  const [, quoted = "", member = "", token] = ending.exec(line) ?? [];
  const build = /version="(.+?)"/.exec(line)?.[1];
  const [, sha256, size, file] =
    new RegExp(`(?:in|;;)${architecture}\\)hash=(\\w+)size=(\\d+)file=(.*?);;`).exec(line) ?? [];
  if (token === undefined || build === undefined) {
    throw new MicrocephError(
      "USAGE",
      "this is not the whole line. On the cluster's page, choose Add a machine, and copy the line with its button",
      { data: { field: "line" } },
    );
  }
  // Without a package for this architecture, the cluster decides whether the machine can join with its own version.
  if (sha256 === undefined) return { token };
  const repository = quoted.replace(/'\\''|'/g, (quote) => (quote === "'" ? "" : "'"));
  const urls = [...(file ? [`${repository}/${file}`] : []), `${member}/${sha256}.deb`];
  return { token, package: { build, sha256, size: Number(size), urls } };
}

/** A refused second attempt does not hide the job that is still running. */
export async function lastTokenJoin(client: Pick<ApiClient, "jobs">): Promise<Job | undefined> {
  const joins = (await client.jobs()).filter(({ kind }) => kind === "cluster.join");
  return joins.find(({ state }) => state === "running") ?? joins.at(-1);
}
