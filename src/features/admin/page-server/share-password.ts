import type { FastifyInstance } from "fastify";
import { z } from "zod";
import { syncReply } from "#api/envelopes.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { AttemptLimit } from "#features/admin/accounts/attempt-limit.ts";
import { durationInWords } from "#ids/duration.ts";
import { addressOf, bodyOf } from "./session-routes.ts";

const passwordChange = z.strictObject({
  name: z.string().max(64).toLowerCase(),
  current_password: z.string().max(1024),
  password: z.string().max(1024),
});
export type PasswordChange = z.output<typeof passwordChange>;

/** Each attempt starts a process. SMB itself allows far more guesses. */
const rates = {
  address: { burst: 10, intervalMs: 30_000 },
  everybody: { burst: 20, intervalMs: 3_000 },
} as const;

const shownCodes = ["PASSWORD_WRONG", "PASSWORD_UNCONFIRMED", "USAGE"] as const;

/** Lets the users of shares change their own password. They have no session, so the current password authorises them. */
export function addSharePasswordRoute(
  app: FastifyInstance,
  change: (request: PasswordChange, address: string) => Promise<{ readonly applied: boolean }>,
): void {
  const now = (): number => performance.now();
  const [byAddress, total] = [new AttemptLimit(rates.address, now), new AttemptLimit(rates.everybody, now)];
  app.post("/share-password", async (request) => {
    const [body, address] = [bodyOf(request, passwordChange), addressOf(request)];
    const waitMs = Math.max(byAddress.waitMs(address), total.waitMs(""));
    if (waitMs > 0) {
      const wait = durationInWords(waitMs, "second");
      throw new MicrocephError("TOO_MANY_ATTEMPTS", `there were too many attempts; try again in ${wait}`, {
        hint: "An administrator can set a new password for you at any time.",
      });
    }
    byAddress.take(address);
    total.take("");
    const { applied } = await change(body, address).catch((error: unknown) => {
      if (shownCodes.some((code) => isMicrocephError(error, code))) throw error;
      // Other errors describe the cluster, which a stranger may not see.
      throw new MicrocephError("NOT_READY", "the password cannot be changed at the moment");
    });
    return syncReply({ applied });
  });
}
