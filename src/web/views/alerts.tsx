import { Bell, BellOff, Plus, Send, Trash2 } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Outcome } from "#api/contract/outcome.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { ChannelKind, ChannelStatus } from "#features/monitoring/alerts/contract.ts";
import { counted } from "#ids/counted.ts";
import { call, Refusal } from "../api.ts";
import { change } from "../change.ts";
import { useAnswer } from "../hooks.ts";
import { ActionButton, DialogButton, Menu } from "../kit/button.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Field, type Fields, Select } from "../kit/form.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Badge, Card, Empty, Notice, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { mailServerUrl } from "../model/mail-server.ts";
import { localTime } from "../model/words.ts";
import { SilenceNotice } from "./silence-notice.tsx";

const kinds: Readonly<Record<ChannelKind, { title: string; example: string; hint: string }>> = {
  ntfy: {
    title: "Phone (ntfy)",
    example: "https://ntfy.example.org/my-secret-topic",
    hint: "Install the ntfy app, subscribe to a topic that nobody can guess, and enter the topic's address.",
  },
  gotify: {
    title: "Phone (Gotify)",
    example: "https://gotify.example.org/message?token=TOKEN",
    hint: "Create an application in Gotify, and put its token into the address.",
  },
  mail: {
    title: "Email",
    example: "mail.example.org:587",
    hint: "Port 465 uses TLS, and other ports use STARTTLS.",
  },
  webhook: {
    title: "Chat or webhook",
    example: "https://chat.example.org/hooks/SECRET",
    hint: "The cluster posts JSON that Slack-compatible chat servers understand.",
  },
  heartbeat: {
    title: "Heartbeat",
    example: "https://checks.example.org/ping/SECRET",
    hint: "The cluster calls this address every minute. A monitoring service can then warn you of a power cut.",
  },
};

export function Alerts(): VNode {
  const answer = useAnswer(() => call("alertChannels", {}), 5);
  const { channels = [], silencedUntil = null } = answer.value ?? {};
  const add = (
    <DialogButton label="Add a channel" icon={Plus} tone="primary">
      <AddChannel />
    </DialogButton>
  );
  const silence = silencedUntil === null && (
    <DialogButton label="Silence" icon={BellOff}>
      <Silence />
    </DialogButton>
  );
  return (
    <View
      title="Alerts"
      lead="The cluster sends a message when something breaks, gets worse, or is resolved."
      actions={channels.length > 0 && [silence, add]}
    >
      <SilenceNotice />
      <Card title="Channels">
        <Shown answer={answer}>{() => <Channels channels={channels} add={add} />}</Shown>
      </Card>
    </View>
  );
}

function Channels({
  channels,
  add,
}: {
  readonly channels: readonly ChannelStatus[];
  readonly add: VNode;
}): VNode {
  return (
    <Table
      label="Channels"
      rows={channels}
      keyOf={({ name }) => name}
      empty={
        <Empty icon={Bell} title="Nobody is notified when a disk fails" action={add}>
          A channel sends alerts to your phone, your mailbox or a chat. Add one now, because the cluster keeps
          working after a failure and you would not notice it.
        </Empty>
      }
      columns={[
        { title: "Name", cell: ({ name }) => <b>{name}</b> },
        {
          title: "Sends to",
          cell: ({ kind, target }) => [kinds[kind].title, <small key="target">{target}</small>],
        },
        { title: "Last delivery", cell: (channel) => <Delivery channel={channel} /> },
      ]}
      actions={({ name }) => (
        <>
          <ActionButton
            label="Test"
            name={`Test ${name}`}
            icon={Send}
            run={() => change("testAlertChannels", { name })}
          />
          <Menu label={`Actions for ${name}`}>
            <DialogButton label="Remove" icon={Trash2} tone="danger">
              <RemoveChannel name={name} isLast={channels.length === 1} />
            </DialogButton>
          </Menu>
        </>
      )}
    />
  );
}

function Delivery({
  channel: { lastAttempt, waiting, missingOn },
}: {
  readonly channel: ChannelStatus;
}): VNode {
  return (
    <>
      {lastAttempt === null && <Badge tone="neutral">Not tested</Badge>}
      {lastAttempt && (
        <Badge tone={lastAttempt.error === null ? "ok" : "error"}>
          {lastAttempt.error === null ? "Delivered" : "Failed"}
        </Badge>
      )}
      {lastAttempt && <small>{localTime(lastAttempt.at)}</small>}
      {lastAttempt?.error && <small>{lastAttempt.error}</small>}
      {waiting > 0 && <small>{counted(waiting, "message")} waiting</small>}
      {missingOn.length > 0 && <small>Cannot be sent from {missingOn.join(", ")}</small>}
    </>
  );
}

function AddChannel(): VNode {
  const [kind, setKind] = useState<ChannelKind>("ntfy");
  const { example, hint } = kinds[kind];
  const add = async (fields: Fields): Promise<Outcome> => {
    const destination = kind === "mail" ? mailDestination(fields) : { url: fields.text("url") };
    return change("addAlertChannel", { name: fields.text("name"), kind, ...destination });
  };
  return (
    <FormDialog title="Add a channel" submit="Add channel" onSubmit={add}>
      <Select
        label="Send by"
        name="kind"
        options={Object.entries(kinds).map(([value, { title }]) => [value, title])}
        value={kind}
        onChange={(value) => setKind(value as ChannelKind)}
      />
      <Field label="Name" name="name" placeholder="phone" hint="Lowercase letters, digits and hyphens." />
      {kind === "mail" ? (
        <>
          <Field label="Recipient" name="to" type="email" placeholder="me@example.org" />
          <Field label="Mail server" name="server" placeholder={example} hint={hint} />
          <Field label="User" name="user" optional />
          <Field label="Password" name="password" type="password" autocomplete="new-password" optional />
          <Field label="Sender" name="from" type="email" optional />
        </>
      ) : (
        <Field label="Address" name="url" type="url" placeholder={example} hint={hint} />
      )}
    </FormDialog>
  );
}

function mailDestination(fields: Fields): { url: string; to: string; from?: string } {
  const from = fields.text("from");
  const url = mailServerUrl(fields.text("server"), fields.text("user"), fields.raw("password"));
  if (url === null)
    throw Refusal.at("server", `enter only the mail server's name and port, such as ${kinds.mail.example}`);
  return { url, to: fields.text("to"), ...(from !== "" && { from }) };
}

function Silence(): VNode {
  const silence = (fields: Fields): Promise<Outcome> =>
    change("silenceAlerts", { seconds: Number(fields.text("hours")) * 3600 });
  const options = [1, 4, 24, 72].map((hours) => [String(hours), counted(hours, "hour")] as const);
  return (
    <FormDialog title="Silence alerts" submit="Silence" onSubmit={silence}>
      <p>
        When the silence ends, the cluster reports the problems that remain. You do not need to silence alerts
        for maintenance.
      </p>
      <Select label="For" name="hours" options={options} />
    </FormDialog>
  );
}

function RemoveChannel({ name, isLast }: { readonly name: string; readonly isLast: boolean }): VNode {
  return (
    <ConfirmDialog
      title={`Remove ${name}`}
      submit="Remove channel"
      phrase={confirmationOf("removeAlertChannel", { name })}
      onConfirm={(typed) => change("removeAlertChannel", { name }, { typed })}
    >
      <p>The cluster sends no more messages to {name}.</p>
      {isLast && (
        <Notice tone="warning">
          This is the only channel. Without it, you get no alert when a disk fails.
        </Notice>
      )}
    </ConfirmDialog>
  );
}
