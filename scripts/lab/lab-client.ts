import { DebianMachine } from "../vm/debian-machine.ts";
import { buildImage, clientRecipe, type ImageRecipe } from "../vm/image.ts";
import { LabError } from "./lab-error.ts";
import type { LabHosts } from "./lab-hosts.ts";
import { clientAddress, clientDirectory, switchNamespace } from "./layout.ts";

/** Creates or starts the lab's client, a virtual machine with a stock kernel on the lab's network. */
export async function startClient(lab: LabHosts, image: ImageRecipe = clientRecipe): Promise<DebianMachine> {
  const client = new DebianMachine(clientDirectory(lab.dir));
  // The first build takes minutes, and the lab's other commands do not wait that long for its lock.
  if (!client.exists()) await buildImage(image);
  await lab.locked(() => {
    const { number } = lab.record();
    const network = {
      namespace: switchNamespace(number),
      bridge: "br0",
      address: `${clientAddress(number)}/24`,
    };
    return client.up({ name: "client", image, network });
  });
  return client;
}

/** Returns the lab's client. Throws NODE_DOWN if the client is not running. */
export function runningClient(lab: LabHosts): DebianMachine {
  const client = new DebianMachine(clientDirectory(lab.dir));
  if (client.isRunning()) return client;
  const start = `npm run -s lab -- client up${lab.name === "0" ? "" : ` --name ${lab.name}`}`;
  throw new LabError(
    "NODE_DOWN",
    `the client of the lab "${lab.name}" is not running; start it with: ${start}`,
  );
}

/** Powers the lab's client off and deletes its disk. */
export function removeClient(lab: LabHosts): Promise<void> {
  return lab.locked(() => new DebianMachine(clientDirectory(lab.dir)).remove());
}

/** A bash command line that passes each argument unchanged. */
export function shellLine(command: readonly string[]): string {
  return command.map((argument) => `'${argument.replaceAll("'", "'\\''")}'`).join(" ");
}
