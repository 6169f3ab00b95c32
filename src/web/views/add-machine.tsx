import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { PackageOffer } from "../../features/lifecycle/releases/contract.ts";
import { shortBuild } from "../../version/build-text.ts";
import { call, finish, Refusal } from "../api.ts";
import { type Report, useAction } from "../hooks.ts";
import { Copy } from "../kit/copy.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Progress } from "../kit/feedback.tsx";
import { localTime } from "../model/words.ts";

export function AddMachine(): VNode {
  const [offer, setOffer] = useState<PackageOffer>();
  const action = useAction();
  useEffect(() => {
    action.run((report) => requestOffer(report).then(setOffer));
  }, []);
  return (
    <Dialog title="Add a machine" wide>
      <Progress action={action} />
      {offer && (
        <>
          <p>
            Paste this line into a terminal on the new Debian or Ubuntu machine (
            {offer.packages.map(({ architecture }) => architecture).join(" or ")}). The line installs version{" "}
            {shortBuild(offer.build)}, contains no secret, and works until {localTime(offer.expiresAt)}.
          </p>
          <div class="one-line">
            <Copy label="the line" text={offer.line} />
          </div>
          <p>If the overview then lists the machine under “Waiting to join”, approve it there.</p>
        </>
      )}
    </Dialog>
  );
}

async function requestOffer(report: Report): Promise<PackageOffer> {
  const job = await call("offerPackage", {});
  try {
    return (await finish(job, report)).result;
  } catch (error) {
    const { code, message, data } = Refusal.of(error);
    throw new Refusal(code, message, String(data.hint ?? ""));
  }
}
