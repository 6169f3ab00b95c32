export const reportNotice =
  "The report has no passwords or keys. It names your hosts, addresses, shares and users, and a log can name a file, so read it before you publish it.";
