import type { Command, Help } from "commander";

/** The sections of a group's help, as heading → commands. Commands that are not listed follow in a last section. */
const sections: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  microceph: {
    "Set up the cluster:": "init advise cluster mesh disk memory update",
    "Provide storage:": "share user connect image fs nfs s3 pool client",
    "Protect data:": "snapshot backup",
    "Manage services:": "enable disable restart certificate name",
    "Monitor and troubleshoot:":
      "status doctor alert bench capacity ui account explain plan history events jobs metrics log",
    "Replicate to another site:": "remote replication",
    "Scripting:": "waitready completion",
  },
  cluster: {
    "Create a cluster and add members:": "bootstrap add join token bootstrap-ceph",
    "Manage members:": "list rename maintenance shutdown migrate take-back remove leave reset",
    "Configure:": "config network encryption failure-domain zone rotate-keys export",
    "Upgrade, back up and recover:": "upgrade backup restore recover",
    "Migrate from another Ceph or MicroCeph:": "adopt move-in take-over sql",
  },
  enable: {
    "Gateways:": "rgw nfs smb ingress",
    "Core daemons:": "mon mgr mds",
    "Replication:": "rbd-mirror cephfs-mirror",
    "Monitoring:": "dashboard prometheus",
  },
  disable: {
    "Gateways:": "rgw nfs smb ingress",
    "Core daemons:": "mon mgr mds",
    "Replication:": "rbd-mirror cephfs-mirror",
    "Monitoring:": "dashboard prometheus ui",
  },
};

/** What the owner of a small cluster needs. The top-level help lists the other commands only with `--all`. */
const everyday = "cluster mesh disk share user snapshot backup status doctor alert capacity ui".split(" ");

/** Returns a helper that lists only the everyday commands. */
export function shortHelp(helper: Help): Help {
  const visibleCommands: Help["visibleCommands"] = (program) =>
    helper.visibleCommands(program).filter((command) => everyday.includes(command.name()));
  return Object.assign(Object.create(helper), { visibleCommands });
}

const lastHeading = "Other commands:";

/** Sort the commands of a group by task, and put each under its heading. */
export function groupForHelp(group: Command): void {
  const headings = sections[group.name()];
  if (headings === undefined) return;
  const commands = group.commands as Command[];
  const unlisted = new Map(commands.splice(0).map((command) => [command.name(), command]));
  for (const [heading, names] of Object.entries(headings)) {
    for (const name of names.split(" ")) {
      const command = unlisted.get(name);
      if (command !== undefined) commands.push(command.helpGroup(heading));
      unlisted.delete(name);
    }
  }
  for (const command of unlisted.values()) commands.push(command.helpGroup(lastHeading));
  group.commandsGroup(lastHeading).helpCommand(true);
}
