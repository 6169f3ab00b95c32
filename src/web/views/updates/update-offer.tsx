import { CircleArrowUp, RefreshCw } from "lucide";
import type { VNode } from "preact";
import type { UpdateOffer } from "#features/lifecycle/releases/contract.ts";
import { counted } from "#ids/counted.ts";
import { compareBuilds } from "#version/build-order.ts";
import { shortBuild, whatIsNew } from "#version/build-text.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton, DialogButton } from "../../kit/button.tsx";
import { Copy } from "../../kit/copy.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Card, Lines, Notice, Prose } from "../../kit/layout.tsx";
import { labelled, localTime } from "../../model/words.ts";
import { linkTo } from "../../router.ts";
import { RunUpdate } from "./rollout-dialogs.tsx";
import { UpdateSettings } from "./update-settings.tsx";

/** What can be installed, and the settings. `isBusy` is true while an update or a reboot is in progress. */
export function Updates({ isBusy }: { readonly isBusy: boolean }): VNode {
  const host = useAnswer(() => call("hostState", {}), 60);
  const offer = useAnswer(() => call("updateOffer", {}), 5);
  const isRecommended = !useStatus().conditions.some(({ code }) =>
    ["UPDATE_BLOCKED", "ROLLOUT_STOPPED"].includes(code),
  );
  const installation = host.value?.installation;
  if (installation !== "deb") {
    return (
      <Card title="Update">
        {installation === undefined ? (
          <Shown answer={host}>{() => null}</Shown>
        ) : (
          <ManualUpdate installation={installation} />
        )}
      </Card>
    );
  }
  const found = offer.refusal === undefined ? offer.value : undefined;
  const actions = found && found.source !== null && (
    <>
      <ActionButton
        label="Check now"
        icon={RefreshCw}
        run={(report) => change("checkForUpdate", {}, { report })}
      />
      {found.available !== null && !found.isHeld && (
        <DialogButton label="Update" icon={CircleArrowUp} tone={isRecommended ? "primary" : undefined}>
          <RunUpdate />
        </DialogButton>
      )}
    </>
  );
  return (
    <>
      {!isBusy && (
        <Card title="Update" actions={actions}>
          <Shown answer={offer}>
            {(shown) => (shown.source === null ? <NoRepository /> : <Offer offer={shown} />)}
          </Shown>
        </Card>
      )}
      {found && <UpdateSettings offer={found} />}
    </>
  );
}

function Offer({
  offer: { available, isHeld, checkedAt, checkError },
}: {
  readonly offer: UpdateOffer;
}): VNode {
  const { conditions, members } = useStatus();
  const [earliest = null] = members.flatMap(({ build }) => build ?? []).sort(compareBuilds);
  const blocked = conditions.find(({ code }) => code === "UPDATE_BLOCKED");
  return (
    <>
      {available !== null && !blocked && (
        <Notice tone={available.securityFixes > 0 ? "warning" : "info"}>
          <b>Version {shortBuild(available.build)} is available.</b> It contains Ceph {available.ceph}
          {available.securityFixes > 0 &&
            `, and fixes ${counted(available.securityFixes, "security problem")}`}
          .
          <Lines lines={whatIsNew(earliest, available.build)} />
        </Notice>
      )}
      {blocked && (
        <Notice tone="warning">
          <Prose text={labelled("Note", blocked.text)} />
        </Notice>
      )}
      {available === null && !blocked && checkedAt !== null && checkError === null && (
        <Notice tone="ok">The last check found no update.</Notice>
      )}
      {checkError !== null && (
        <Notice tone="warning">
          <b>The last check has failed.</b> <Prose text={labelled("Error", checkError)} />
        </Notice>
      )}
      {isHeld && (
        <Notice tone="warning">Updates are on hold, so the cluster does not install new releases.</Notice>
      )}
      <p class="quiet">
        The cluster checks for updates every day.{" "}
        {checkedAt === null
          ? "No check has succeeded yet."
          : `The last successful check was on ${localTime(checkedAt)}.`}
      </p>
    </>
  );
}

function NoRepository(): VNode {
  return (
    <>
      <p>
        The cluster does not check for updates, because no repository is configured. The page cannot configure
        one, because whoever signs the updates controls all nodes. Run this command as root on any node, with
        the address of the repository and the file of its public key:
      </p>
      <Copy
        block
        label="the command for a repository"
        text="microceph update channel --source URL --key FILE"
      />
      <p>To install a package that you have built yourself on all nodes, run:</p>
      <Copy block label="the command for your own package" text="microceph update run --package FILE.deb" />
    </>
  );
}

function ManualUpdate({ installation }: { readonly installation: "snap" | "npm" }): VNode {
  const [origin, command] =
    installation === "snap"
      ? ["as a snap", "snap refresh microceph"]
      : ["with npm or from a checkout", "npm install --global FILE.tgz && systemctl restart microcephd"];
  return (
    <>
      <p>
        MicroCeph Mesh was installed {origin}, so the cluster cannot update itself. Run this command as root
        on one node at a time:
      </p>
      <Copy block label="the command" text={command} />
      {installation === "npm" && (
        <p>
          <Prose text="In a checkout, run `git pull && npm run setup` instead, and restart `microcephd`. To update Ceph, run `apt-get upgrade`." />
        </p>
      )}
      <p>After the last node, choose “Upgrade Ceph” if that button appears below.</p>
    </>
  );
}

/** Notices are no incidents, so the overview would not show them otherwise. Sorted by their importance. */
const noticeTexts: Readonly<Record<string, string>> = {
  UPDATE_AVAILABLE: "An update is available.",
  MEMBER_BEHIND: "A node runs an earlier version than the others.",
  REBOOT_NEEDED: "A node needs a reboot.",
  SYSTEM_UPDATES_AVAILABLE: "Updates of the operating system are waiting.",
  SYSTEM_UPDATES_INCOMPLETE: "The operating system of a node may lack updates.",
};

export function UpdateNotice(): VNode | null {
  const codes = useStatus().conditions.flatMap(({ code, severity }) => (severity === "info" ? [code] : []));
  const text = Object.entries(noticeTexts).find(([code]) => codes.includes(code))?.[1];
  // A running update is listed as work in progress.
  if (text === undefined || codes.includes("ROLLOUT_RUNNING")) return null;
  return (
    <Notice tone="info">
      {text} <a href={linkTo("system")}>Go to updates</a>
    </Notice>
  );
}
