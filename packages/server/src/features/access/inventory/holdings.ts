import { readEntity } from '@lockstep/auth/identity/read-identity';
import { keepIfAlive } from '@lockstep/auth/token/lookup';
import { getTokenRole } from '@lockstep/auth/token/token-metadata';
import type { Call } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { EngineRunner, StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope, type Scope } from '../../../request/scope.ts';
import {
  type Credential,
  findLeasedName,
  findLoginPrincipal,
  getScanState,
  isCa,
  scanCredentials,
  scanTokens,
} from '../../../background/credential-scans.ts';
import { listEntityPrincipals } from '../../../background/credential-holder.ts';

/** Whose credentials to list. For a token role, `mount` is the token store. */
export type HoldingsSubject =
  | { readonly principals: readonly string[] }
  | { readonly entityIds: readonly string[] }
  | { readonly mount: MountId; readonly role: string };

export type Holding = {
  readonly kind: Credential['kind'];
  /** The accessor, lease ID, serial number or account ID. */
  readonly id: string;
  /** The namespace's path, relative to the request's. */
  readonly namespace: string;
  readonly path: string;
  /** The display name, database user, role or common name. */
  readonly name: string;
  readonly expire_time: string | null;
  /** True if the credential is, or derives from, a secret ID, orphan token or certificate that the subject issued. */
  readonly handed_over: boolean;
};

export const countNames = {
  token: 'tokens',
  lease: 'leases',
  'secret-id': 'secret_ids',
  certificate: 'certificates',
  'acme-account': 'acme_accounts',
  'oidc-grant': 'oidc_grants',
} as const;

export interface Holdings {
  readonly counts: Record<(typeof countNames)[Credential['kind']], number>;
  readonly items: Holding[];
}

export function createHoldings(): Holdings {
  return {
    counts: { tokens: 0, leases: 0, secret_ids: 0, certificates: 0, acme_accounts: 0, oidc_grants: 0 },
    items: [],
  };
}

/**
 * Lists the stored credentials that derive from a subject, in the call's namespace and below. Batch tokens and SVIDs
 * are not stored. A role's credentials are its secret IDs, its stored tokens, and what derives from those tokens.
 *
 * @param limit - Maximum items of each kind. The counts are complete.
 */
export async function listHoldings(
  runtime: EngineRunner,
  call: Call,
  subject: HoldingsSubject,
  limit = 100,
): Promise<Holdings> {
  const scope = getCallScope(call);
  const principals = new Set(await listPrincipals(runtime, call, subject));
  const tokens = getScanState(runtime, clusterMounts.token);
  const holdings = createHoldings();
  for await (const credential of scanCredentials(runtime, call, scope)) {
    const links = credential.links.filter(({ principal }) => principals.has(principal));
    const isOwn =
      'role' in subject && 'stored' in credential
        ? credential.mount.view.id === subject.mount && isSameName(credential.stored.login?.role, subject.role)
        : principals.has(findLoginPrincipal(credential) ?? '');
    if (links.length === 0 && !isOwn) continue;
    if (credential.kind === 'token' && keepIfAlive(tokens, credential.token, call.now) === undefined) continue;
    if (++holdings.counts[countNames[credential.kind]] > limit) continue;
    holdings.items.push(formatHolding(runtime, scope, credential, !isOwn && links.every((link) => link.isHandedOver)));
  }
  return holdings;
}

async function listPrincipals(runtime: StateReader, call: Call, subject: HoldingsSubject): Promise<readonly string[]> {
  if ('principals' in subject) return subject.principals;
  const scope = getCallScope(call);
  if ('entityIds' in subject) {
    const lists = await mapYielding(subject.entityIds, (id) => {
      const entity = readEntity(getScanState(runtime, scope.mounts.identity), id);
      return entity === undefined ? [] : listEntityPrincipals(runtime, scope, entity);
    });
    return lists.flat();
  }
  const principals: string[] = [];
  for await (const { token, links } of scanTokens(runtime, call, scope))
    if ((token.loginMount || clusterMounts.token) === subject.mount && isSameName(getTokenRole(token), subject.role))
      principals.push(...links.slice(-1).map(({ principal }) => principal));
  return principals;
}

const isSameName = (one: string | undefined, other: string): boolean => one?.toLowerCase() === other.toLowerCase();

/** Describes a credential of `scope` or one of its descendants. */
export function formatHolding(
  runtime: StateReader,
  scope: Scope,
  credential: Credential,
  isHandedOver: boolean,
): Holding {
  const { id, path, name, expiresMs } = describe(runtime, credential);
  return {
    kind: credential.kind,
    id,
    namespace: credential.scope.path.slice(scope.path.length),
    path,
    name: isCa(credential) ? `CA: ${name}` : name,
    expire_time: expiresMs === 0 ? null : new Date(expiresMs).toISOString(),
    handed_over: isHandedOver,
  };
}

function describe(
  runtime: StateReader,
  credential: Credential,
): Pick<Holding, 'id' | 'path' | 'name'> & { readonly expiresMs: number } {
  if (credential.kind === 'token')
    return { ...credential.token, id: credential.token.accessor, name: credential.token.displayName };
  if (credential.kind !== 'lease')
    return { ...credential.stored, path: credential.mount.view.path + credential.stored.path };
  const { lease } = credential;
  return { ...lease, path: lease.id.slice(0, lease.id.lastIndexOf('/')), name: findLeasedName(runtime, lease) };
}
