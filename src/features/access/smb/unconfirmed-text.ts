/** The CLI prints this after a change of shares or users that the gateway has not applied in time. */
export const unconfirmedText =
  "The SMB gateway has not confirmed the change yet. Check `microceph share list`.\n";
