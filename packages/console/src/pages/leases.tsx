import type { JSX } from 'preact';
import { asObject, asString, type JsonObject } from '../api/fields.ts';
import { listMounts } from '../api/mounts.ts';
import { listKeys } from '../api/pki.ts';
import { encodePath, hasStatus } from '../api/request.ts';
import { type Session, useSession } from '../api/session.ts';
import { toApiError, useQuery } from '../api/use-query.ts';
import { LoadingIndicator, ApiErrorNotice, NoItems } from '../components/notices.tsx';
import { ExpiryBar } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { getEntityPath, PrincipalLink } from '../reports/links.tsx';
import { ActionButton } from '../components/action.tsx';
import { ConfirmButton } from '../components/confirm-button.tsx';

interface Lease {
  readonly id: string;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly isRenewable: boolean;
  /** The database user or serial number, or empty. */
  readonly credentialName: string;
  readonly holder: JsonObject;
}

/** Maximum leases shown per folder, because each needs its own lookup request. */
const leaseLookupsMax = 50;

interface LeaseListing {
  readonly folders: readonly string[];
  readonly leases: readonly Lease[];
  readonly omittedCount: number;
}

async function listLeases(session: Session, prefix: string, signal: AbortSignal): Promise<LeaseListing> {
  const names = await (prefix === '' ? listTopFolders(session, signal) : listFolder(session, prefix, signal));
  // Descend automatically if the folder contains only one subfolder.
  const [only] = names;
  if (only?.endsWith('/') === true && names.length === 1) return listLeases(session, `${prefix}${only}`, signal);
  const ids = names.filter((name) => !name.endsWith('/')).map((name) => `${prefix}${name}`);
  const leases = await Promise.all(ids.slice(0, leaseLookupsMax).map((id) => lookUpLease(session, id, signal)));
  return {
    folders: names.filter((name) => name.endsWith('/')).map((name) => `${prefix}${name}`),
    leases: leases.filter((lease) => lease !== undefined),
    omittedCount: Math.max(0, ids.length - leaseLookupsMax),
  };
}

function listFolder(session: Session, prefix: string, signal: AbortSignal): Promise<readonly string[]> {
  return listKeys(session, `sys/leases/lookup/${encodePath(prefix)}`, signal);
}

/** Maximum mounts that are listed one by one, and the types that never have leases. */
const probedMountsMax = 50;
const typesWithoutLeases = ['kv', 'kv-v2', 'totp', 'transit'];

/**
 * Lists the folders that contain leases. The `default` policy has an exact rule for `sys/leases/lookup`, which
 * overrides an administrator's rule for `*` and denies this list.
 * Deeper lists are unaffected, so fall back to one for each mount.
 */
async function listTopFolders(session: Session, signal: AbortSignal): Promise<readonly string[]> {
  try {
    return await listFolder(session, '', signal);
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    const mounts = (await listMounts(session.request, 'secret', signal)).filter(
      ({ type }) => !typesWithoutLeases.includes(type),
    );
    const folders = ['auth/', ...mounts.map(({ path }) => `${path}/`)];
    const lists = await Promise.allSettled(
      folders.slice(0, probedMountsMax).map((folder) => listFolder(session, folder, signal)),
    );
    if (lists.every(({ status }) => status === 'rejected')) throw error;
    return folders.filter((_, index) => {
      const list = lists[index];
      // Keep a folder whose content is unknown, so that the user can open it.
      return list === undefined || (list.status === 'fulfilled' ? list.value.length > 0 : !hasStatus(list.reason, 403));
    });
  }
}

/** Returns the lease, or undefined if it no longer exists. */
async function lookUpLease(session: Session, id: string, signal: AbortSignal): Promise<Lease | undefined> {
  try {
    const { data } = await session.request('sys/leases/lookup', {
      method: 'POST',
      precondition: { exempt: 'query' },
      body: { lease_id: id },
      signal,
    });
    const fromMs = Date.parse(asString(data['last_renewal'] ?? data['issue_time']));
    return {
      id,
      fromMs,
      untilMs: Date.parse(asString(data['expire_time'])),
      isRenewable: data['renewable'] === true,
      credentialName: asString(data['credential_name']),
      holder: asObject(data['holder']),
    };
  } catch (error) {
    if (toApiError(error).status === 400) return undefined;
    throw error;
  }
}

export function LeaseList({
  prefix,
  refreshCount,
}: {
  readonly prefix: string;
  readonly refreshCount: number;
}): JSX.Element {
  const session = useSession();
  const [listing, refresh] = useQuery(`leases ${prefix} ${refreshCount}`, (signal) =>
    listLeases(session, prefix, signal),
  );
  return (
    <section>
      <h2>Leases</h2>
      {prefix === '' ? null : (
        <p>
          <span class="mono">{prefix}</span> <a href={buildLink('credentials')}>Show all</a>
        </p>
      )}
      {listing.kind === 'failed' ? <ApiErrorNotice error={listing.error} resource="leases" /> : null}
      {listing.kind === 'loading' ? <LoadingIndicator resource="leases" /> : null}
      {listing.kind === 'loaded' && listing.value.folders.length + listing.value.leases.length === 0 ? (
        <NoItems noun="active leases" reason="none" />
      ) : null}
      {listing.kind === 'loaded' ? (
        <ul class="rows">
          {listing.value.folders.map((folder) => (
            <li key={folder}>
              <a class="row" href={buildLink('credentials', [], { below: folder })}>
                <span class="name folder">{folder}</span>
              </a>
            </li>
          ))}
          {listing.value.leases.map((lease) => (
            <LeaseRow key={lease.id} lease={lease} onChange={refresh} />
          ))}
        </ul>
      ) : null}
      {listing.kind === 'loaded' && listing.value.omittedCount > 0 ? (
        <p class="muted">And {listing.value.omittedCount.toLocaleString()} more.</p>
      ) : null}
    </section>
  );
}

function LeaseRow({ lease, onChange }: { readonly lease: Lease; readonly onChange: () => void }): JSX.Element {
  const session = useSession();
  const { id, fromMs, untilMs, isRenewable } = lease;
  const change = async (action: 'renew' | 'revoke'): Promise<void> => {
    // Revoke synchronously, so that the refreshed list omits the lease.
    const body = { lease_id: id, ...(action === 'revoke' ? { sync: true } : {}) };
    await session.request(`sys/leases/${action}`, { method: 'POST', precondition: { exempt: 'unique-id' }, body });
    onChange();
  };
  return (
    <li class="row">
      <span class="name">{id}</span>
      <ExpiryBar fromMs={fromMs} untilMs={untilMs} />
      <span class="buttons">
        {isRenewable && session.permissions.can('sys/leases/renew', 'update') ? (
          <ActionButton label={`Renew ${id}`} onAction={() => change('renew')}>
            Renew
          </ActionButton>
        ) : null}
        <IfAllowed path="sys/leases/revoke">
          <ConfirmButton
            label="Revoke"
            name={id}
            question={`Revoke ${lease.credentialName || id}?`}
            holder={getHolderName(lease.holder)}
            onConfirm={() => change('revoke')}
          >
            The credential stops working. This cannot be undone.
          </ConfirmButton>
        </IfAllowed>
      </span>
      <LeaseHolder {...lease} />
    </li>
  );
}

const getHolderName = (holder: JsonObject): string =>
  asString(holder['display_name']) || asString(holder['entity_name']);

function LeaseHolder({ id, credentialName, holder }: Lease): JSX.Element {
  const field = (name: string): string => asString(holder[name]);
  const name = getHolderName(holder);
  const hostName = field('host_entity_name');
  return (
    <p class="notes muted">
      {credentialName === '' ? null : <code>{credentialName}</code>}
      {name === '' ? null : (
        <span>
          Held by <PrincipalLink path={getEntityPath(field('entity_id')) || id} name={name} />
          {hostName === '' ? null : (
            <>
              {' '}
              on <PrincipalLink path={getEntityPath(field('host_entity_id'))} name={hostName} />
            </>
          )}
        </span>
      )}
    </p>
  );
}
