import { type Receiver, type WebhookRequest, webhookServer } from "./alert-receivers.ts";
import { type LabCluster, minutes } from "./cluster.ts";

const receiverHost = "n9";
const eventOf = ({ event, incident }: WebhookRequest): string => `${event} ${incident}`;

/** Receives a cluster's alerts and heartbeats on a host that is not a member. */
export class LabAlerts implements Disposable {
  readonly #cluster: LabCluster;
  readonly #server: Receiver<WebhookRequest>;

  private constructor(cluster: LabCluster, server: Receiver<WebhookRequest>) {
    this.#cluster = cluster;
    this.#server = server;
  }

  /** Starts the receiver, and adds its channels on `node`. */
  static async subscribe(cluster: LabCluster, node: string): Promise<LabAlerts> {
    await cluster.lab.add(receiverHost, { bare: true });
    using onFailure = new DisposableStack();
    const server = onFailure.use(await webhookServer(cluster.lab, receiverHost));
    await cluster.run(node, "alert", "add", "hook", "--webhook", `${server.url}/hook`);
    await cluster.run(node, "alert", "add", "alive", "--heartbeat", `${server.url}/alive`);
    onFailure.move();
    return new LabAlerts(cluster, server);
  }

  /** All alerts so far, except EVENT_LOOP_SLOW, which the daemons rightly report on a busy test machine. */
  get messages(): WebhookRequest[] {
    return this.#server.seen.filter(({ path, code }) => path === "/hook" && code !== "EVENT_LOOP_SLOW");
  }

  /** The event and the incident of each alert, such as `opened host:n1`. */
  get events(): string[] {
    return this.messages.map(eventOf);
  }

  get hasHeartbeat(): boolean {
    return this.#server.seen.some(({ path }) => path === "/alive");
  }

  /** Waits for the alert with this event and incident. */
  async receive(event: string): Promise<WebhookRequest> {
    const message = await this.#cluster.lab.waitFor(
      `the alert "${event}"`,
      async (note) => {
        note(this.messages);
        return this.messages.find((one) => eventOf(one) === event);
      },
      minutes(2.5),
    );
    process.stdout.write(`Alert: ${message.title}\n${message.body}\n`);
    return message;
  }

  [Symbol.dispose](): void {
    this.#server[Symbol.dispose]();
  }
}
