import { commands as adopt } from "./adopt/commands.ts";
import { commands as backup } from "./backup/commands.ts";
import { commands as config } from "./config/commands.ts";
import { commands as disks } from "./disks/commands.ts";
import { commands as doctor } from "./doctor/commands.ts";
import { commands as events } from "./events/commands.ts";
import { commands as failureDomain } from "./failure-domain/commands.ts";
import { commands as fileSystems } from "./file-systems/commands.ts";
import { commands as jobs } from "./jobs/commands.ts";
import { commands as maintenance } from "./maintenance/commands.ts";
import { commands as members } from "./members/commands.ts";
import { commands as mesh } from "./mesh/commands.ts";
import { commands as moveIn } from "./move-in/commands.ts";
import { commands as networks } from "./networks/commands.ts";
import { commands as nfs } from "./nfs/commands.ts";
import { commands as panels } from "./panels/commands.ts";
import { commands as placement } from "./placement/commands.ts";
import { commands as pools } from "./pools/commands.ts";
import { commands as recovery } from "./recovery/commands.ts";
import { commands as replication } from "./replication/commands.ts";
import { commands as s3 } from "./s3/commands.ts";
import { commands as services } from "./services/commands.ts";
import { commands as status } from "./status/commands.ts";
import { commands as ui } from "./ui/commands.ts";
import { commands as upgrade } from "./upgrade/commands.ts";
import { commands as why } from "./why/commands.ts";

/** What `microceph` can do. */
export const commands = [
  status,
  mesh,
  why,
  doctor,
  ui,
  members,
  placement,
  adopt,
  moveIn,
  maintenance,
  recovery,
  backup,
  networks,
  upgrade,
  failureDomain,
  disks,
  services,
  nfs,
  panels,
  s3,
  pools,
  fileSystems,
  replication,
  config,
  jobs,
  events,
].flat();
