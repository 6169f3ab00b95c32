import type { VNode } from "preact";
import { counted } from "#ids/counted.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { fewestCopies, recommendedCopies } from "../model/protection.ts";
import { Plan } from "./plan.tsx";

const everyPool = { pools: ["*"], only_raise: true };

/** Adds one copy at a time, because the disks may hold two copies but not three. */
export function AddCopy(): VNode {
  const answer = useAnswer(async () => {
    const size = Math.min(fewestCopies(await call("pools", {})) + 1, recommendedCopies);
    return call("planReplicas", { ...everyPool, size });
  }, 10);
  const plan = answer.refusal ? undefined : answer.value;

  return (
    <FormDialog
      title="Keep one more copy"
      submit={plan ? `Keep ${plan.size} copies` : "Keep one more copy"}
      ready={plan !== undefined && !plan.refused && plan.pools.length > 0}
      onSubmit={(_, report) => change("setReplicas", { ...everyPool, size: plan?.size ?? 0 }, { report })}
    >
      <Shown answer={answer}>
        {({ size, pools, outlook, warnings, refused }) =>
          pools.length === 0 ? (
            <p>All data already has at least {size} copies.</p>
          ) : (
            <div class="plan stack">
              <p>
                The cluster adds a copy of all data that has only {counted(size - 1, "copy", "copies")}. Each
                copy uses disk space, so less data will fit. You cannot lower the number again on this page.
              </p>
              <Plan
                when="When the copies are complete"
                outlook={outlook}
                warnings={warnings}
                refused={refused}
                ifNeeded={`The disks cannot hold ${size} copies. Add a disk first, on a node that has none if you can.`}
              />
            </div>
          )
        }
      </Shown>
    </FormDialog>
  );
}
