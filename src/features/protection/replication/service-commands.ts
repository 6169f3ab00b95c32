import { type CliCommand, command } from "#cli/command.ts";
import {
  changeService,
  countOption,
  disableCommand,
  disableDescription,
  placementOf,
  type ServiceView,
  targetOption,
  waitOption,
  zoneOption,
} from "#cli/service-commands.ts";

const imageView: ServiceView = { read: (client) => client.mirrors(), none: "No rbd-mirror configured." };
const fileView: ServiceView = {
  read: (client) => client.fileMirrors(),
  none: "No cephfs-mirror configured.",
};

function enableCommand(
  type: string,
  purpose: string,
  view: ServiceView,
  route: "enableMirror" | "enableFileMirror",
): CliCommand {
  return command(`enable ${type}`, `Enable the daemon that ${purpose}`)
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("the service is running"))
    .run(changeService(view, (client, options) => client[route](placementOf(options))));
}

export const serviceCommands: CliCommand[] = [
  enableCommand(
    "rbd-mirror",
    "replicates RBD images from other sites to this one",
    imageView,
    "enableMirror",
  ),
  enableCommand(
    "cephfs-mirror",
    "replicates CephFS directories to other sites",
    fileView,
    "enableFileMirror",
  ),
  disableCommand(
    command("disable rbd-mirror", disableDescription("rbd-mirror")),
    imageView,
    (client, request) => client.disableMirror(request),
  ),
  disableCommand(
    command("disable cephfs-mirror", disableDescription("cephfs-mirror")),
    fileView,
    (client, request) => client.disableFileMirror(request),
  ),
];
