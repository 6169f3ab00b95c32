import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { PackageOffer } from "#features/lifecycle/releases/contract.ts";
import { joinLine } from "#features/lifecycle/releases/join-line.ts";
import { shortBuild } from "#version/build-text.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { type Report, useAction } from "../hooks.ts";
import { Copy } from "../kit/copy.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Progress } from "../kit/feedback.tsx";
import { Notice } from "../kit/layout.tsx";
import { localTime } from "../model/words.ts";

export function AddMachine(): VNode {
  const [offer, setOffer] = useState<PackageOffer>();
  const action = useAction();
  const isClosed = useStatus().cluster?.admission.mode === "closed";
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
            {shortBuild(offer.build)}, adds the machine to the cluster, and works until{" "}
            {localTime(offer.expiresAt)}.
          </p>
          <div class="one-line">
            <Copy label="the line" text={offer.line} />
          </div>
          <p>For a machine from the USB stick, paste the line on its page, under “Join with a line”.</p>
          <p>Keep the line secret. It admits one machine, which can then read all data.</p>
          {isClosed && (
            <Notice tone="warning">
              The cluster admits no nodes now. Under “New nodes”, first change that to “Ask for approval”.
            </Notice>
          )}
        </>
      )}
    </Dialog>
  );
}

async function requestOffer(report: Report): Promise<PackageOffer> {
  const { result } = await change("offerPackage", {}, { report });
  return { ...result, line: joinLine(result.line, (await change("inviteMachine", {})).result.token) };
}
