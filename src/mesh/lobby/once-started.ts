import { fieldsOf } from "../../ids/json.ts";
import type { LobbyHandler } from "./lobby-host.ts";

/** A node says who it is while it starts. Whatever may bind it waits: one that cannot start must not become a member. */
export function onceStarted(started: () => Promise<void>, handler: LobbyHandler): LobbyHandler {
  return async (from, request) => {
    if (fieldsOf(request).kind !== "hello") await started();
    return handler(from, request);
  };
}
