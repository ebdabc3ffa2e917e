import type { Client, Json } from '@lockstep/client/client';
import type { LoadOutcome } from '../load.ts';
import type { FailureCounts, RequestSender } from './sender.ts';
import type { VaultRequest } from '@lockstep/test/support/targets/target';

const operations = { GET: 'read', LIST: 'list', POST: 'write', PATCH: 'patch', DELETE: 'delete' } as const;

/** Sends requests through a TypeScript client. Workers share it, so that it combines their requests. */
export class ClientSender implements RequestSender {
  readonly #client: Client;
  readonly #refusals: FailureCounts;

  constructor(client: Client, refusals: FailureCounts) {
    this.#client = client;
    this.#refusals = refusals;
  }

  async send({ method, path, data, token }: VaultRequest): Promise<LoadOutcome> {
    const [, mount, role] = /^([\w-]+)\/issue\/([\w-]+)$/.exec(path) ?? [];
    const outcome =
      mount === undefined || role === undefined
        ? await this.#client.request(operations[method], path, data, { token })
        : await this.#client.issueCertificate(
            { mount, role, common_name: toStringOrEmpty(data?.['common_name']), ttl: toStringOrEmpty(data?.['ttl']) },
            { token },
          );
    if (outcome.kind !== 'applied') this.#refusals.add(`${outcome.kind}: ${outcome.message}`);
    return outcome.kind;
  }

  close(): void {
    this.#client.close();
  }
}

function toStringOrEmpty(value: Json | undefined): string {
  return typeof value === 'string' ? value : '';
}
