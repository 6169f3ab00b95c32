import { z } from "zod";
import { nodeReference } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { RecordedCall } from "#features/admin/accounts/activity.ts";
import { withNodeName } from "#features/admin/accounts/activity-text.ts";
import type { Role } from "#features/admin/accounts/state.ts";
import { routes } from "#features/routes.ts";
import type { CallRule } from "./call-rule.ts";
import { confirmationOf, type PageCall, pageCalls } from "./page-calls.ts";

const callBody = z.object({
  name: z.string().refine((name): name is PageCall => Object.hasOwn(pageCalls, name)),
  input: z.record(z.string(), z.unknown()),
  target: nodeReference.optional(),
  confirm: z.string().optional(),
  id: z.uuid().optional(),
});

export interface CheckedCall extends RecordedCall {
  readonly name: PageCall;
}

/**
 * Decides whether a browser with this role may make a request. A request identifies a member by its ID, but the user
 * confirms with the name that `nodeName` returns. Throws PERMISSION_DENIED or CONFIRMATION_NEEDED.
 */
export function checkCall(body: unknown, role: Role, nodeName = (id: string): string => id): CheckedCall {
  const request = callBody.safeParse(body).data;
  if (request === undefined || !fitsRule(request.name, request.input)) {
    throw new MicrocephError("PERMISSION_DENIED", "this operation is not available from the web page", {
      hint: "Use the `microceph` command on a member.",
    });
  }
  const { name, input, target, confirm, id } = request;
  if (role !== "administrator" && pageCalls[name].role !== role) {
    throw new MicrocephError("PERMISSION_DENIED", "a viewer cannot change the cluster or see its secrets", {
      hint: "Sign in as an administrator.",
    });
  }
  const phrase = confirmationOf(name, withNodeName(input, nodeName));
  if (phrase !== null && confirm?.trim() !== phrase.trim()) {
    throw new MicrocephError("CONFIRMATION_NEEDED", `type "${phrase}" to confirm this action`, {
      data: { phrase },
    });
  }
  return { name, input, target, id };
}

function fitsRule(name: PageCall, input: Readonly<Record<string, unknown>>): boolean {
  const rule: CallRule = pageCalls[name];
  // A member that relays a request resolves "." and ".." in its URL, which would lead to another route.
  const leavesRoute = (field: string): boolean =>
    routes[name].path.includes(`{${field}}`) && /^\.{0,2}$/.test(String(input[field]));
  const isAllowed = (field: string): boolean => rule.fields.includes(field) && !leavesRoute(field);
  return Object.keys(input).every(isAllowed) && (rule.accepts?.(input) ?? true);
}
