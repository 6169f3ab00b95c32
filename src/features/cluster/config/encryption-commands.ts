import type { EncryptionMode } from "#ceph/config/network-encryption.ts";
import { type CliCommand, command } from "#cli/command.ts";
import type { EncryptionReply } from "./contract.ts";

/** The daemon refuses other values. */
const encryptionMode = (text: string): EncryptionMode => text as EncryptionMode;

export const encryptionCommands: CliCommand[] = [
  command("cluster encryption", "Show or change how much of Ceph's network traffic is encrypted"),

  command("cluster encryption show", "Show how much of Ceph's network traffic is encrypted").run(
    ({ client, print }) => print(client.networkEncryption(), encryptionText),
  ),

  command("cluster encryption set", "Change the encryption mode. Daemons restart one at a time")
    .argument(
      "<mode>",
      '"prefer" encrypts traffic but still accepts unencrypted clients; "strict" refuses unencrypted clients; "off" does not encrypt data',
    )
    .option("--force", "continue even if data is degraded or becomes unavailable during a restart")
    .option("--disconnect-clients", "continue even though kernel clients that do not encrypt are connected")
    .run(async (session, mode, { force, disconnectClients }) => {
      const request = { mode: encryptionMode(mode), force, disconnect_clients: disconnectClients };
      await session.printResult(session.client.setNetworkEncryption(request), encryptionText);
      if (mode === "strict") session.tell(strictAdvice, (text) => `${text}\n`);
    }),
];

const strictAdvice =
  "For each client in `microceph connect list`, repeat the `microceph connect` command that set it up, and paste the new setup script on the client. Other kernel clients need the option ms_mode=secure.";

const meanings: Readonly<Record<EncryptionReply["mode"], string>> = {
  off: "Reads, writes and replication cross the network unencrypted.",
  prefer:
    "Traffic between daemons is encrypted. Clients encrypt too, except kernel clients without ms_mode=secure or ms_mode=prefer-secure.",
  strict: "All reads, writes and replication are encrypted. Clients that do not encrypt are refused.",
  custom: "Ceph's ms_*_mode options were set by hand. To see them, run: microceph cluster config list",
};

function encryptionText({ mode, pending }: EncryptionReply): string {
  const meaning = pending
    ? "The change is not complete: daemons that have not restarted still use the previous mode."
    : meanings[mode];
  return `Network encryption: ${mode}\n${meaning}\n`;
}
