import type { VNode } from "preact";
import { useCanChange } from "../context.ts";
import { View } from "../kit/layout.tsx";
import { AllAccounts } from "./all-accounts.tsx";
import { BrowserTrust } from "./browser-trust.tsx";
import { OwnAccount } from "./own-account.tsx";

export function Accounts(): VNode {
  return (
    <View title="Accounts" lead="The people who sign in to this page. Shares have their own users.">
      <OwnAccount />
      {useCanChange() && <AllAccounts />}
      <BrowserTrust />
    </View>
  );
}
