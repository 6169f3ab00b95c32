import { expect, it } from "vitest";
import { mailServerUrl } from "#web/model/mail-server.ts";

it.each([
  ["mail.example:587", "smtp://mail.example:587"],
  ["smtp://mail.example:587", "smtp://mail.example:587"],
  ["SMTPS://mail.example/", "smtps://mail.example"],
  ["mail.example:465", "smtps://mail.example:465"],
  ["[2001:db8::1]:25", "smtp://[2001:db8::1]:25"],
  ["https://mail.example", null],
  ["me@mail.example", null],
  ["mail.example:smtp", null],
])("reads the mail server %s as %s", (typed, url) => expect(mailServerUrl(typed, "", "")).toBe(url));

it("encodes the login, and keeps a password without a user for the daemon to refuse", () => {
  expect(mailServerUrl("mail.example", "Zoë@home", "a/b #")).toBe(
    "smtp://Zo%C3%AB%40home:a%2Fb%20%23@mail.example",
  );
  expect(mailServerUrl("mail.example", "", "s3cret")).toBe("smtp://:s3cret@mail.example");
});
