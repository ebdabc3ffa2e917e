// Keeps the latest refused requests of each service in a node's memory. The audit log has them too, but a search of it
// needs a file device and reads the requests of all clients, which a service's owner must not be able to cause.
import { listLinkedEntities } from '@lockstep/auth/token/links';
import { getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import { getTokenMetadata, getTokenRoleAndUser } from '@lockstep/auth/token/token-metadata';
import { LockstepError } from '@lockstep/contract/errors';
import type { NamespaceId } from '@lockstep/contract/ids';
import { deniedServicesKeptMax, serviceDenialsKeptMax, serviceDenialTextLengthMax } from '../../limits.ts';
import type { LoginFailure } from '../audit/login-failures.ts';
import type { ScopedRequest } from '../scope.ts';
import { OwnerDenialError } from '../service-grants.ts';
import { copyText, omitUnrecordedName } from '../inventory/observed-use.ts';

/** A request of a service's token that was denied or found nothing, or a failed login to a service's role. */
export type RecordedServiceDenial = {
  readonly namespace: NamespaceId;
  readonly service: string;
  /** The cluster time, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly operation: ScopedRequest['operation'] | 'login';
  /** Relative to `namespace`. */
  readonly path: string;
  /** The entity of the host that vouched for the token, or empty. */
  readonly hostId: string;
  /** The verified name in the login, such as a pod or a service account, or empty. */
  readonly user: string;
  readonly reason: string;
};

export const missingSecretReason = 'the secret does not exist or is deleted';

interface FailedRequest {
  readonly request: ScopedRequest;
  readonly error: unknown;
  readonly token: Token | undefined;
  readonly login: LoginFailure | undefined;
  readonly nowMs: number;
}

/** Returns undefined unless the failure is a denial of a service. */
export function describeServiceDenial(failed: FailedRequest): RecordedServiceDenial | undefined {
  const { request, error, token, login, nowMs: atMs } = failed;
  const { scope, operation } = request;
  if (login?.role.startsWith('service-') === true) {
    const service = login.role.slice('service-'.length);
    const path = `${login.mount.slice(scope.path.length)}login`;
    const { user, reason } = login;
    return { namespace: scope.id, service, atMs, operation: 'login', path, hostId: '', user, reason };
  }
  const service = token?.policies.find((name) => name.startsWith('service/'))?.slice('service/'.length);
  if (token === undefined || service === undefined || !(error instanceof LockstepError)) return undefined;
  const namespace = getTokenNamespace(token);
  const reason = explainRefusal(request, error, scope.id === namespace);
  if (reason === undefined) return undefined;
  const kept = omitUnrecordedName(request.path);
  const path = truncate(kept === request.path ? kept : `${kept}*`);
  const voucher = listLinkedEntities(token).findLast((link) => link.entityId !== token.entityId && !link.isHandedOver);
  const user = truncate(getTokenMetadata(token)['pod_name'] ?? getTokenRoleAndUser(token).user ?? '');
  return { namespace, service, atMs, operation, path, hostId: voucher?.entityId ?? '', user, reason };
}

function explainRefusal(
  { operation, path }: ScopedRequest,
  error: LockstepError,
  isInOwnNamespace: boolean,
): string | undefined {
  const { code, subcode, message } = error;
  if (error instanceof OwnerDenialError) return truncate(error.reason);
  if (code === 'not-found' && operation === 'read' && !path.startsWith('sys/')) return missingSecretReason;
  if (code !== 'denied') return undefined;
  if (!isInOwnNamespace) return "the request was sent to another namespace than the service's";
  return subcode === 'policy' ? 'the service has no access to this path' : truncate(message);
}

function truncate(text: string): string {
  return copyText(text.slice(0, serviceDenialTextLengthMax));
}

/** What one node knows about the denials of a service. */
export type ServiceDenialHistory = {
  readonly denials: readonly RecordedServiceDenial[];
  /** The node may have missed or dropped denials up to this cluster time. */
  readonly incompleteUntilMs: number;
};

interface ServiceEntry {
  denials: readonly RecordedServiceDenial[];
  droppedMs: number;
}

/** Keeps the latest distinct denials of the services that were denied most recently. */
export class ServiceDenialLog {
  /** Ordered from the least to the most recently denied service. */
  readonly #entries = new Map<string, ServiceEntry>();
  readonly #startedAtMs = performance.now();
  #evictedMs = 0;

  record(denial: RecordedServiceDenial): void {
    const key = `${denial.namespace}/${denial.service}`;
    const entry = this.#entries.get(key) ?? { denials: [], droppedMs: this.#evictedMs };
    const denials = [...entry.denials.filter((other) => !isRepetition(denial, other)), denial];
    // Anyone can fail to log in, so logins must not displace the denials of tokens.
    const sameKind = denials.filter(({ operation }) => (operation === 'login') === (denial.operation === 'login'));
    const dropped = sameKind.length > serviceDenialsKeptMax ? sameKind[0] : undefined;
    entry.denials = denials.filter((other) => other !== dropped);
    entry.droppedMs = Math.max(entry.droppedMs, dropped?.atMs ?? 0);
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    for (const [oldestKey, oldest] of this.#entries) {
      if (this.#entries.size <= deniedServicesKeptMax) return;
      this.#entries.delete(oldestKey);
      this.#evictedMs = Math.max(this.#evictedMs, ...oldest.denials.map(({ atMs }) => atMs));
    }
  }

  /** @param nowMs - The cluster time. */
  read(namespace: NamespaceId, service: string, nowMs: number): ServiceDenialHistory {
    const { denials = [], droppedMs = this.#evictedMs } = this.#entries.get(`${namespace}/${service}`) ?? {};
    return { denials, incompleteUntilMs: Math.max(droppedMs, nowMs - (performance.now() - this.#startedAtMs)) };
  }
}

/** Reports whether two denials differ only in their time. */
export function isRepetition(one: RecordedServiceDenial, other: RecordedServiceDenial): boolean {
  return (['operation', 'path', 'hostId', 'user', 'reason'] as const).every((name) => one[name] === other[name]);
}
