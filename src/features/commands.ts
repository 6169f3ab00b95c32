import type { Command } from "commander";
import { addCompletionCommand } from "../cli/completion-command.ts";
import type { CliIo } from "../cli/io.ts";
import { addAdoptCommands } from "./adopt/commands.ts";
import { addBackupCommands } from "./backup/commands.ts";
import { addClientCommands, addConfigCommands, addLogCommands } from "./config/commands.ts";
import { addDiskCommands } from "./disks/commands.ts";
import { addDoctorCommand } from "./doctor/commands.ts";
import { addEventCommands } from "./events/commands.ts";
import { addFailureDomainCommands } from "./failure-domain/commands.ts";
import { addFileSystemCommands } from "./file-systems/commands.ts";
import { addJobCommands } from "./jobs/commands.ts";
import { addMaintenanceCommands } from "./maintenance/commands.ts";
import { addClusterCommands } from "./members/commands.ts";
import { addInitCommand } from "./members/init-command.ts";
import { addRemovalCommands } from "./members/removal-commands.ts";
import { addSqlCommand } from "./members/sql-command.ts";
import { addTokenCommands } from "./members/token-commands.ts";
import { addMeshCommands } from "./mesh/commands.ts";
import { addMoveInCommand } from "./move-in/commands.ts";
import { addNetworkCommands } from "./networks/commands.ts";
import { addNfsCommands } from "./nfs/commands.ts";
import { disablePanels, enablePanels } from "./panels/commands.ts";
import { addBootstrapCephCommand } from "./placement/commands.ts";
import { addPoolCommands } from "./pools/commands.ts";
import { addRecoveryCommands } from "./recovery/commands.ts";
import { addExportCommand, addReplicationCommands } from "./replication/commands.ts";
import { addS3Commands } from "./s3/commands.ts";
import { addServiceCommands } from "./services/commands.ts";
import { addStatusCommand } from "./status/commands.ts";
import { addWaitreadyCommand } from "./status/waitready-command.ts";
import { addUiCommand, disableUi } from "./ui/commands.ts";
import { addUpgradeCommands } from "./upgrade/commands.ts";
import { addExplainCommand, addWhyCommands } from "./why/commands.ts";

interface Commands {
  /** The commands that it adds to the program. */
  readonly words?: readonly string[];
  /** The command, added before, that it adds others to. */
  readonly below?: string;
  readonly add: (to: Command, io: CliIo) => void;
}

/** What `microceph` can do, in the order in which help lists it. */
export const commands: readonly Commands[] = [
  { words: ["init"], add: addInitCommand },
  { words: ["cluster"], add: addClusterCommands },
  { below: "cluster", add: addConfigCommands },
  { below: "cluster", add: addNetworkCommands },
  { below: "cluster", add: addTokenCommands },
  { below: "cluster", add: addMaintenanceCommands },
  { below: "cluster", add: addUpgradeCommands },
  { below: "cluster", add: addRecoveryCommands },
  { below: "cluster", add: addBackupCommands },
  { below: "cluster", add: addExportCommand },
  { below: "cluster", add: addRemovalCommands },
  { below: "cluster", add: addFailureDomainCommands },
  { below: "cluster", add: addBootstrapCephCommand },
  { below: "cluster", add: addAdoptCommands },
  { below: "cluster", add: addMoveInCommand },
  { below: "cluster", add: addSqlCommand },
  { words: ["disk"], add: addDiskCommands },
  { words: ["mesh"], add: addMeshCommands },
  { below: "mesh", add: addExplainCommand },
  { words: ["explain", "plan", "history"], add: addWhyCommands },
  { words: ["enable", "certificate", "disable"], add: addServiceCommands },
  { below: "enable", add: enablePanels },
  { below: "disable", add: disablePanels },
  { words: ["s3"], add: addS3Commands },
  { words: ["pool"], add: addPoolCommands },
  { words: ["fs"], add: addFileSystemCommands },
  { words: ["nfs"], add: addNfsCommands },
  { words: ["remote", "replication"], add: addReplicationCommands },
  { words: ["client"], add: addClientCommands },
  { words: ["log"], add: addLogCommands },
  { words: ["events", "metrics"], add: addEventCommands },
  { words: ["status"], add: addStatusCommand },
  { words: ["ui"], add: addUiCommand },
  { below: "disable", add: disableUi },
  { words: ["jobs"], add: addJobCommands },
  { words: ["completion"], add: addCompletionCommand },
  { words: ["doctor"], add: addDoctorCommand },
  { words: ["waitready"], add: addWaitreadyCommand },
];
