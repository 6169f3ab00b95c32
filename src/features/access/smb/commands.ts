import { type CliCommand, command } from "#cli/command.ts";
import { portNumber, truth } from "#cli/option-values.ts";
import { changeService, type ServiceView, waitOption } from "#cli/service-commands.ts";

const view: ServiceView = { read: (client) => client.smb(), none: "The SMB gateway is disabled." };

export const commands: CliCommand[] = [
  command(
    "enable smb",
    "Enable or move the SMB gateway; `share create` enables the gateway automatically when a share needs it",
  )
    .option(
      "--target <node>",
      "member that always runs the gateway (default: the member that holds the virtual IP, or any member if there is no virtual IP)",
    )
    .option(
      "--port <port>",
      "port that the gateway listens on (default: the current port, or 445 if none is set)",
      portNumber,
    )
    .option(
      "--encrypt [bool]",
      "encrypt for every client that supports it; with false, other machines on the network can read the files in transit (default: unchanged, and true for a new gateway). Without --target, this option keeps the gateway's placement",
      truth,
    )
    .preset(...waitOption("the service is running"))
    .run(
      changeService(view, (client, { target, port, encrypt }) =>
        client.enableSmb({ target, port: port || undefined, encrypt }),
      ),
    ),

  command("disable smb", "Stop the SMB gateway; shares and users are kept")
    .preset(...waitOption("the service has stopped"))
    .run(changeService(view, (client) => client.disableSmb())),
];
