import type { StateReader } from '../../request/runtime-interfaces.ts';
import { isWithin, type Scope } from '../../request/scope.ts';
import { type Credential, isRevoked } from '../inventory/credentials.ts';
import type { ItemDraft, ItemMount } from './items.ts';
import { describeLease, scanStagedLeaseIds } from './lease-items.ts';

/** Collects the credentials of one scan that do not say who obtained them, such as imported ones. */
export class UnlinkedCredentials {
  readonly #counts = new Map<Scope, number>();
  /** By mount ID. */
  readonly #leaseIds = new Map<string, string[]>();
  /** The last expiry of the imported certificates, by mount ID. */
  readonly #expiriesMs = new Map<string, number>();

  add(credential: Credential): void {
    const { kind, links, scope } = credential;
    if (kind === 'token' || links.length > 1 || links.some(({ timeMs }) => timeMs > 0) || isRevoked(credential)) return;
    this.#counts.set(scope, 1 + (this.#counts.get(scope) ?? 0));
    if (credential.kind === 'lease' && links.length === 0) {
      const ids = this.#leaseIds.get(credential.lease.mount) ?? [];
      ids.push(credential.lease.id);
      this.#leaseIds.set(credential.lease.mount, ids);
    } else if ('stored' in credential && credential.stored.isImported === true) {
      const { id } = credential.mount.view;
      this.#expiriesMs.set(id, Math.max(this.#expiriesMs.get(id) ?? 0, credential.stored.expiresMs));
    }
  }

  /** Counts those of a namespace and its descendants. */
  count(top: Scope): number {
    return [...this.#counts].reduce((sum, [scope, some]) => (isWithin(scope, top.id) ? sum + some : sum), 0);
  }

  /** Yields an item for a mount's imported certificates, and one for each imported lease, even before its take-over. */
  async *scanImported(runtime: StateReader, scope: Scope, mount: ItemMount): AsyncGenerator<ItemDraft> {
    const validUntilMs = this.#expiriesMs.get(mount.id);
    if (validUntilMs !== undefined)
      yield { scope, mount: mount.id, kind: 'imported-certificate', path: 'certs', validUntilMs };
    for (const ids of [this.#leaseIds.get(mount.id) ?? [], scanStagedLeaseIds(runtime, scope, mount)])
      for await (const id of ids) yield describeLease(scope, mount, id);
  }
}
