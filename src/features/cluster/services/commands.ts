import { type CliCommand, command } from "#cli/command.ts";
import { changeService, type ServiceView, targetOption, waitOption } from "#cli/service-commands.ts";

const titles = { mon: "monitor", mgr: "manager", mds: "metadata server" } as const;
type CoreDaemon = keyof typeof titles;

function viewOf(daemon: CoreDaemon): ServiceView {
  return { read: (client) => client.counted({ daemon }), none: `No ${titles[daemon]} is running.` };
}

function enableCore(daemon: CoreDaemon, others: string): CliCommand {
  return command(`enable ${daemon}`, `Run a ${titles[daemon]} on this node or on the given members${others}`)
    .preset(...targetOption())
    .preset(...waitOption("the daemon is running"))
    .run(
      changeService(viewOf(daemon), (client, { target }) =>
        client.enableCounted({ daemon, targets: target }),
      ),
    );
}

function disableCore(daemon: CoreDaemon, instead: string): CliCommand {
  return command(
    `disable ${daemon}`,
    `Remove the ${titles[daemon]} from this node or from the given members${instead}`,
  )
    .preset(...targetOption("member to remove the daemon from; repeatable (default: this node)"))
    .preset(...waitOption("the daemon is removed"))
    .run(
      changeService(viewOf(daemon), (client, { target }) =>
        client.disableCounted({ daemon, targets: target }),
      ),
    );
}

export const commands: CliCommand[] = [
  command("enable", "Enable services, and choose where they run"),
  enableCore("mon", "; each new monitor replaces one that the cluster placed automatically"),
  enableCore("mgr", "; the cluster places up to three managers automatically"),
  enableCore("mds", "; the cluster places up to three metadata servers automatically"),

  command("disable", "Disable services"),
  disableCore("mon", "; another member starts a replacement first"),
  disableCore("mgr", "; another member takes over if one is available"),
  disableCore("mds", "; another member takes over if one is available"),
];
