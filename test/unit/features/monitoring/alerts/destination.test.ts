import { expect, it } from "vitest";
import { type Destination, destination } from "#features/monitoring/alerts/contract.ts";
import {
  checkDestination,
  checkNewDestination,
  publicTarget,
} from "#features/monitoring/alerts/destination.ts";

const to = "me@example.org";

it.each<[Destination, string]>([
  [{ kind: "webhook", url: "https://user:s3cret@chat.example/hooks/s3cret?key=s3cret" }, "chat.example"],
  [{ kind: "ntfy", url: "http://nas.example:8080/s3cret" }, "nas.example:8080"],
  [{ kind: "gotify", url: "https://push.example/gotify/message?token=s3cret" }, "push.example"],
  [
    { kind: "mail", url: "smtp://me%40example.org:s3cret@mail.example:587", to },
    `${to} via mail.example:587`,
  ],
])("accepts %j and shows only %s", (given, shown) => {
  checkDestination(given);
  expect(publicTarget(given)).toBe(shown);
});

it.each<[Destination, string]>([
  [{ kind: "webhook", url: "s3cret" }, "is not valid"],
  [{ kind: "webhook", url: "ftp://host.example/s3cret" }, "must start with http:// or https://"],
  [{ kind: "heartbeat", url: "https://user:s3cret%zz@host.example/" }, "invalid user or password"],
  [{ kind: "ntfy", url: "https://:s3cret@host.example/" }, "does not end with a topic"],
  [{ kind: "gotify", url: "https://host.example/?token=s3cret" }, "lacks /message"],
  [{ kind: "mail", url: "smtp://me:25/s3cret@host.example", to }, "percent-encode"],
  [{ kind: "mail", url: "smtp://me:s3cret@host.example?sendmail=true", to }, "unexpected text"],
  [{ kind: "mail", url: "smtp://me:s3cret@host.example" }, "needs a recipient"],
  [{ kind: "mail", url: "smtp://:s3cret@host.example", to }, "password needs a user"],
  [{ kind: "mail", url: "smtp://me@host.example", to }, "user needs a password"],
  [{ kind: "webhook", url: "https://host.example/s3cret", to }, "only a mail channel"],
])("refuses %j without quoting it", (given, reason) => {
  expect(() => checkNewDestination(given)).toThrow(reason);
  expect(() => checkNewDestination(given)).not.toThrow("s3cret");
});

it("accepts a stored mail channel that has only a user", () => {
  expect(() => checkDestination({ kind: "mail", url: "smtp://me@host.example", to })).not.toThrow();
});

it.each(["me", "a@example.org, b@example.org", "a@example.org\r\nBcc: b@example.org"])(
  "refuses the recipient %j",
  (address) => {
    expect(destination.safeParse({ kind: "mail", url: "smtp://host.example", to: address }).success).toBe(
      false,
    );
  },
);
