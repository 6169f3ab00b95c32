import swagger from "@fastify/swagger";
import fastify, { type FastifyInstance } from "fastify";
import { jsonSchemaTransform, jsonSchemaTransformObject } from "fastify-type-provider-zod";

/** The OpenAPI document, as JSON, of the routes that `addRoutes` gives an application; that one serves nobody. */
export async function describeRoutes(
  addRoutes: (app: FastifyInstance) => Promise<void>,
  version: string,
): Promise<string> {
  const app = fastify();
  await app.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "MicroCeph Mesh",
        version,
        description:
          "HTTP API on the Unix socket control.socket. Add `?target=NODE` to any path to forward the request to another member.",
      },
    },
    transform: jsonSchemaTransform,
    transformObject: onlyReplySchemas,
  });
  await addRoutes(app);
  await app.ready();
  return JSON.stringify(app.swagger());
}

type TransformObject = typeof jsonSchemaTransformObject;

/** Named schemas are all of replies: their other form, for requests, is left out. */
function onlyReplySchemas(document: Parameters<TransformObject>[0]): ReturnType<TransformObject> {
  const transformed = jsonSchemaTransformObject(document);
  const schemas = "components" in transformed ? (transformed.components?.schemas ?? {}) : {};
  for (const name of Object.keys(schemas)) if (name.endsWith("Input")) delete schemas[name];
  return transformed;
}
