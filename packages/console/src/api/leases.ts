import { asObject, asObjectArray, asString, type JsonObject } from './fields.ts';
import type { Permissions } from './permissions.ts';
import { encodePath, type Requester } from './request.ts';
import type { Session } from './session.ts';
import type { ItemPage, PageRequest } from './use-pages.ts';

export interface Lease {
  readonly id: string;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly isRenewable: boolean;
  /** True if a revocation has begun, and has not yet succeeded. */
  readonly isRevoking: boolean;
  /** True for the caller's token and its ancestors. */
  readonly isOwnToken: boolean;
  /** The database user or serial number, or empty. */
  readonly credentialName: string;
  /** Says how the credential still works after a revocation, or is empty. */
  readonly revocationLimit: string;
  readonly holder: LeaseParty;
  readonly host: LeaseParty;
}

/** Both members are empty if it is unknown. */
interface LeaseParty {
  readonly name: string;
  readonly entityId: string;
}

/** The IDs of tokens' leases start with this. A search finds them only with such a prefix. */
export const tokenLeasePrefix = 'auth/';

export async function searchLeases(
  request: Requester,
  filter: { readonly prefix: string; readonly search: string },
  { signal, ...page }: PageRequest,
): Promise<ItemPage<Lease>> {
  const { data } = await request('sys/leases/search', { query: { ...filter, ...page }, signal });
  return {
    items: asObjectArray(data['leases']).map(parseLease),
    nextAfter: asString(data['next_after']) || undefined,
  };
}

function parseLease(data: JsonObject): Lease {
  const holder = asObject(data['holder']);
  return {
    id: asString(data['id']),
    fromMs: Date.parse(asString(data['last_renewal'] ?? data['issue_time'])),
    untilMs: Date.parse(asString(data['expire_time'])),
    // `sys/leases/renew` refuses tokens.
    isRenewable: data['renewable'] === true && !asString(data['id']).startsWith(tokenLeasePrefix),
    isRevoking: data['revoking'] === true,
    isOwnToken: data['own_token'] === true,
    credentialName: asString(data['credential_name']),
    revocationLimit: asString(data['revocation_limit']),
    holder: { name: asString(holder['name']), entityId: asString(holder['entity_id']) },
    host: { name: asString(holder['host_name']), entityId: asString(holder['host_entity_id']) },
  };
}

/**
 * Renews a lease for as long as its last issuance or renewal did. Without an increment, the server would apply the
 * role's default, which can shorten the lease. The lease is read first, because its holder may have renewed it.
 */
export async function renewLease(request: Requester, id: string): Promise<void> {
  const { data } = await request('sys/leases/search', { query: { prefix: id, limit: 1 } });
  const [lease] = asObjectArray(data['leases']).map(parseLease);
  if (lease?.id !== id) throw new Error(`The lease ${id} has ended.`);
  const body = { lease_id: id, increment: Math.ceil((lease.untilMs - lease.fromMs) / 1_000) };
  await request('sys/leases/renew', { method: 'POST', precondition: { exempt: 'unique-id' }, body });
}

/** Returns a path at which the token may revoke a lease. A team's member must name the lease in the path. */
export function findRevocationPath({ can }: Permissions, id: string): string | undefined {
  return [`sys/leases/revoke/${id}`, 'sys/leases/revoke'].find((path) => can(path, 'update'));
}

/** Returns when the credential has ended, so that the next search omits the lease. */
export async function revokeLease({ request, permissions }: Session, id: string): Promise<void> {
  await request(encodePath(findRevocationPath(permissions, id) ?? 'sys/leases/revoke'), {
    method: 'POST',
    precondition: { exempt: 'unique-id' },
    body: { lease_id: id, sync: true },
  });
}
