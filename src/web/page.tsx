import { LogOut } from "lucide";
import { render, type VNode } from "preact";
import { ConfirmMembers } from "./account/confirm-members.tsx";
import { OtherHosts } from "./account/other-hosts.tsx";
import { logOut } from "./api.ts";
import { Icon } from "./kit/icon.tsx";
import { SignedIn, useViewer } from "./session.tsx";
import { Shell } from "./shell.tsx";
import { followTheme } from "./theme.ts";

function App(): VNode {
  const { name, role } = useViewer();
  const account = (
    <div class="row apart">
      <span>{name ?? "One-time link"}</span>
      <button type="button" class="plain" title="Sign out" aria-label="Sign out" onClick={logOut}>
        <Icon of={LogOut} />
      </button>
    </div>
  );
  return <Shell canChange={role === "administrator"} account={account} whenLost={<OtherHosts />} />;
}

followTheme();
render(
  <>
    <SignedIn>
      <App />
    </SignedIn>
    <ConfirmMembers />
  </>,
  document.body,
);
