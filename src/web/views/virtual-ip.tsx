import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { type Answer, useAnswer } from "../hooks.ts";
import { DialogButton } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Check, Field } from "../kit/form.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { Card } from "../kit/layout.tsx";
import { useToast } from "../kit/toast.tsx";
import { labelled } from "../model/words.ts";

/** The suggested address, which is empty if none was found. Null if the form should not ask for a virtual IP. */
type VirtualIpOffer = string | null;

/**
 * Only the first share asks for a virtual IP, because a later one would change the address of the others. Where a DHCP
 * server answers, the cluster leases an address without a question.
 */
export function useVirtualIpOffer(isNewShare: boolean): Answer<VirtualIpOffer> {
  const { members } = useStatus();
  return useAnswer(async () => {
    if (!isNewShare || members.length < 2 || (await call("shares", {})).length > 0) return null;
    const { current, dhcp, suggestion } = await call("suggestVirtualIp", {});
    return current === null && !dhcp ? (suggestion ?? "") : null;
  }, 3600);
}

export function VirtualIpOfferFields({ offer }: { readonly offer: Answer<VirtualIpOffer> }): VNode | null {
  const [isWanted, setWanted] = useState(true);
  if (offer.value === undefined) return <Shown answer={offer}>{() => null}</Shown>;
  if (offer.value === null) return null;
  return (
    <>
      <Check name="failover" label="Keep shares available when a node fails" checked onChange={setWanted} />
      {isWanted && <AddressField suggestion={offer.value} />}
    </>
  );
}

function AddressField({ suggestion }: { readonly suggestion: string }): VNode {
  return (
    <Field
      label="Virtual IP"
      name="vip"
      value={suggestion}
      hint="An unused address that moves between the nodes. It must be outside the range that your router assigns by DHCP."
    />
  );
}

export function VirtualIp(): VNode | null {
  const { members } = useStatus();
  const ingress = useAnswer(() => call("ingress", {}), 10).value;
  const address = ingress?.wanted?.vip?.split("/")[0];
  const mac = ingress?.wanted?.lease_mac;
  if (ingress === undefined || (address === undefined && members.length < 2)) return null;
  const add = mac === undefined && (
    <DialogButton label={address === undefined ? "Add a virtual IP" : "Get it from the router"}>
      {address === undefined ? <AddVirtualIp /> : <LeaseVirtualIp address={address} />}
    </DialogButton>
  );
  return (
    <Card title="One address for all nodes" actions={add}>
      <p class="quiet">
        A virtual IP moves to another node when its node fails, so shares, buckets and this page keep their
        address.
      </p>
      {address !== undefined && (
        <p>
          <Copy label="the virtual IP" text={address} />
        </p>
      )}
      {mac !== undefined && (
        <p class="quiet">
          Your router assigns this address. To keep it for good, reserve it there for the hardware address{" "}
          <Copy label="the hardware address" text={mac} />
        </p>
      )}
    </Card>
  );
}

function AddVirtualIp(): VNode {
  const toast = useToast();
  const answer = useAnswer(() => call("suggestVirtualIp", {}), 3600);
  return (
    <FormDialog
      title="Add a virtual IP"
      submit="Add virtual IP"
      ready={answer.value?.current === null}
      onSubmit={async (fields, report) => {
        const outcome = await change(
          "enableIngress",
          { vip: answer.value?.dhcp ? "dhcp" : fields.text("vip") },
          { report },
        );
        for (const warning of outcome.result.warnings ?? []) toast(labelled("Note", warning), "warning");
        return outcome;
      }}
    >
      <p class="quiet">Computers that are connected to a share might have to reconnect at the new address.</p>
      <Shown answer={answer}>
        {({ dhcp, suggestion }) =>
          dhcp ? <p>Your router will assign the address.</p> : <AddressField suggestion={suggestion ?? ""} />
        }
      </Shown>
    </FormDialog>
  );
}

function LeaseVirtualIp({ address }: { readonly address: string }): VNode {
  return (
    <FormDialog
      title="Get the virtual IP from the router"
      submit="Ask the router"
      onSubmit={(_, report) => change("enableIngress", { vip: "dhcp" }, { report })}
    >
      <p class="quiet">
        The address then follows a new router by itself. If the router assigns another address than {address},
        computers that use that number must be changed.
      </p>
      {location.hostname === address && (
        <p>
          This page is open at {address}, and would then stop answering. Open it again at the cluster's name
          or at a node's address.
        </p>
      )}
    </FormDialog>
  );
}
