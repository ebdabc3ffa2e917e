import { LockstepError } from '@lockstep/contract/errors';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type WebhookDeliveryDependencies, deliverPendingWebhookEvents } from './deliver-round.ts';
import { webhookPollIntervalMs } from './limits.ts';
import { readWebhook, readWebhookNames } from '../../../apply/webhooks/records.ts';
import { recordWebhookUse, resolveWebhookAcl } from './webhook-acl.ts';

/**
 * Delivers webhook events on the leader. Webhooks are served concurrently, with at most one request in flight per
 * webhook.
 */
export class WebhookSender {
  readonly #parts: WebhookDeliveryDependencies;
  readonly #onFault: (error: unknown) => void;
  readonly #closing = new AbortController();
  readonly #running = new Map<string, Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(parts: Omit<WebhookDeliveryDependencies, 'signal'>, onFault: (error: unknown) => void) {
    this.#parts = { ...parts, signal: this.#closing.signal };
    this.#onFault = (error) => {
      // Ignore expected errors, such as a lost quorum or a sealed node. The next round resumes from the saved position.
      if (!(error instanceof LockstepError)) onFault(error);
    };
    this.#timer = setInterval(() => this.#check(), webhookPollIntervalMs);
  }

  /** Aborts the webhook requests in flight. The next leader sends them again. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#closing.abort();
    await Promise.all(this.#running.values());
  }

  #check(): void {
    const { runtime, isDue } = this.#parts;
    try {
      if (!isDue()) return;
      for (const name of readWebhookNames(runtime.state(clusterMounts.event))) {
        if (this.#running.has(name)) continue;
        const running = this.#deliver(name)
          .catch(this.#onFault)
          .finally(() => this.#running.delete(name));
        this.#running.set(name, running);
      }
    } catch (error) {
      this.#onFault(error);
    }
  }

  async #deliver(name: string): Promise<void> {
    const { runtime } = this.#parts;
    const webhook = readWebhook(runtime.state(clusterMounts.event), name);
    const nowMs = runtime.estimateNowMs(0);
    // A webhook needs its permissions even while it has no events.
    if (webhook !== undefined && nowMs > 0 && resolveWebhookAcl(runtime, webhook) !== undefined)
      recordWebhookUse(runtime, webhook, nowMs);
    let hasMore = true;
    while (hasMore) hasMore = await deliverPendingWebhookEvents(this.#parts, name);
  }
}
