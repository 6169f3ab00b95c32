import type { FastifyRequest } from "fastify";
import { fieldsOf, type Json, jsonIn } from "#ids/json.ts";
import { optionsOnHost } from "./contract/microceph-values.ts";
import { bodyLimitBytes, bodyTooLarge } from "./limits.ts";

/** The field by which MicroCeph narrows each of these lists. Its clients send it in the body of a GET request. */
const filters: Readonly<Record<string, string>> = { "/1.0/configs": "key", "/1.0/client/configs": "host" };

/** The reply, with only the rows that the body of the request asks for. Throws USAGE, BODY_TOO_LARGE. */
export async function filtered<T>(request: FastifyRequest, reply: T): Promise<T> {
  const field = request.method === "GET" ? filters[request.routeOptions.url ?? ""] : undefined;
  const { metadata } = fieldsOf(reply as Json);
  if (field === undefined || !Array.isArray(metadata)) return reply;
  const value = fieldsOf(jsonIn(await bodyOf(request)) as Json)[field];
  if (typeof value !== "string" || value === "" || value === "*") return reply;
  const rows = metadata.map(fieldsOf);
  return {
    ...reply,
    metadata: field === "host" ? optionsOnHost(rows, value) : rows.filter(({ key }) => key === value),
  };
}

/** Fastify does not read the body of a GET request. */
async function bodyOf({ raw }: FastifyRequest): Promise<string> {
  let text = "";
  for await (const part of raw.setEncoding("utf8")) {
    text += part;
    if (text.length > bodyLimitBytes) throw bodyTooLarge();
  }
  return text;
}
