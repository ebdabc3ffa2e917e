import { type Call, type Decision, type Engine, type Reply, type Route, withAliases } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, textField } from '@lockstep/contract/fields';
import { type LeaseFact, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { aliasField } from '@lockstep/contract/canonical';
import { allowInNamespaces, createBuiltInRouteFactory, defineRoutes } from '@lockstep/contract/built-in-route';
import { createPageLimitField } from '@lockstep/contract/list-page';
import type { EngineRunner, StateReader } from '../../../request/runtime-interfaces.ts';
import { listedLeasesMax } from '../../../limits.ts';
import { lockedUserRoutes } from './locked-users.ts';
import { listLeases, describeLease } from './read-routes.ts';
import { renewLease } from './renew-lease.ts';
import { leaseMaintenanceRoutes } from './maintenance-routes.ts';
import { revokeLease, revokeLeasesByPrefix } from './revoke-leases.ts';
import { searchLeases, searchLeasesFields } from './search-leases.ts';

const id = textField({ description: 'Lease id', default: '' });
const urlId = aliasField('lease_id', textField({ description: 'Lease id, given in the path', default: '' }));
const increment = durationField({ description: 'Requested TTL', default: 0 });
const sync = booleanField({ description: 'Wait for the revocation to complete', default: true });
const prefix = textField({ description: 'Path prefix of the leases', default: '' });
const route = createBuiltInRouteFactory<LeaseFact>();

/** Runs after this cluster has revoked the leases under a prefix. If the hook rejects, the request fails. */
type PrefixRevocationHook = (
  revocation: Parameters<typeof revokeLeasesByPrefix>[1] & { readonly call: Call },
) => Promise<void>;

/**
 * Returns the `sys/leases` routes and their legacy aliases. They are part of the server because they call the engine
 * that issued each lease.
 */
export function leaseRoutes(runtime: EngineRunner, onPrefixRevoked: PrefixRevocationHook): Engine {
  return defineRoutes<LeaseFact>({
    kind: 'lease',
    description: 'lease lookup, renewal and revocation',
    facts: leaseFacts,
    standby: { ordinaryWrites: ['leases/lookup', 'leases/renew', 'leases/tidy', 'leases/resume', 'locked-users/*'] },
    routes: [
      ...allowInNamespaces([
        ...lookupRoutes(runtime),
        ...renewalRoutes(runtime),
        ...revocationRoutes(runtime, onPrefixRevoked),
        ...lockedUserRoutes(runtime),
      ]),
      ...leaseMaintenanceRoutes(runtime),
    ],
  });
}

function lookupRoutes(runtime: StateReader): readonly Route<LeaseFact>[] {
  return [
    route.harmless({
      operation: 'write',
      path: 'leases/lookup',
      summary: 'Look up a lease',
      lockExemption: 'revocation',
      fields: { lease_id: id },
      findSubject: (fields) => ({ kind: 'lease', id: fields.lease_id }),
      handle: (call, fields) => ({ reply: { data: describeLease(runtime, call, fields.lease_id) } }),
    }),
    route.harmless({
      operation: 'read',
      path: 'leases/search',
      summary: 'List or search the leases that the caller may list, with their holders',
      lockExemption: 'revocation',
      fields: searchLeasesFields,
      handle: async (call, fields) => ({ reply: { data: await searchLeases(runtime, call, fields) } }),
    }),
    ...withAliases(
      route.harmless({
        operation: 'list',
        path: 'leases/lookup',
        summary: 'List the leases under a path prefix',
        lockExemption: 'revocation',
        needsSudo: true,
        fields: {
          prefix,
          after: textField({ description: 'List entries after this key', default: '' }),
          limit: createPageLimitField(listedLeasesMax),
        },
        handle: async (call, fields) => ({ reply: { data: { keys: await listLeases(runtime, call, fields) } } }),
      }),
      'leases/lookup/:prefix*',
    ),
  ];
}

function renewalRoutes(runtime: EngineRunner): readonly Route<LeaseFact>[] {
  return withAliases(
    route.harmless({
      operation: 'write',
      path: 'leases/renew',
      isPriority: true,
      allowedWhenDiskFull: true,
      summary: 'Renew a lease',
      fields: { lease_id: id, url_lease_id: urlId, increment },
      findSubject: (fields) => ({ kind: 'lease', id: fields.url_lease_id || fields.lease_id }),
      handle: (call, fields) =>
        renewLease(runtime, { call, id: getLeaseId(fields), incrementSeconds: fields.increment }),
    }),
    'leases/renew/:url_lease_id*',
    'renew',
    'renew/:url_lease_id*',
  );
}

function revocationRoutes(runtime: EngineRunner, onPrefixRevoked: PrefixRevocationHook): readonly Route<LeaseFact>[] {
  const singleRoutes = withAliases(
    route.reviewed({
      operation: 'write',
      path: 'leases/revoke',
      isPriority: true,
      summary: 'Revoke a lease',
      lockExemption: 'revocation',
      allowedWhenDiskFull: true,
      fields: { lease_id: id, url_lease_id: urlId, sync },
      findSubject: (fields) => ({ kind: 'lease', id: fields.url_lease_id || fields.lease_id }),
      handle: (_call, fields) => {
        const id = getLeaseId(fields);
        return asEffect((call) => revokeLease(runtime, { call, id, isSync: fields.sync }));
      },
    }),
    'leases/revoke/:url_lease_id*',
    'revoke',
    'revoke/:url_lease_id*',
  );
  const prefixRoutes = [
    { path: 'revoke-prefix/:prefix*', isForced: false },
    { path: 'revoke-force/:prefix*', isForced: true },
  ].flatMap(({ path, isForced }) =>
    withAliases(
      route.reviewed({
        operation: 'write',
        path: `leases/${path}`,
        // The prefix names a single lease, or a folder of leases.
        restrictedBy: ['revoke', 'revoke-prefix', ...(isForced ? ['revoke-force'] : [])].flatMap((name) => [
          `leases/${name}/:prefix*/`,
          `${name}/:prefix*/`,
        ]),
        summary: isForced
          ? 'Revoke all leases under a prefix, and delete those whose revocation fails'
          : 'Revoke all leases under a prefix',
        isPriority: true,
        lockExemption: 'revocation',
        needsSudo: true,
        allowedWhenDiskFull: true,
        fields: { prefix, sync },
        // The prefix may be a complete lease id.
        findSubject: (fields) => ({ kind: 'lease', id: fields.prefix }),
        handle: (_call, fields) =>
          asEffect(async (call) => {
            const revocation = { call, prefix: fields.prefix, isForced, isSync: fields.sync };
            const reply = await revokeLeasesByPrefix(runtime, revocation);
            await onPrefixRevoked(revocation);
            return reply;
          }),
      }),
      path,
    ),
  );
  return [...singleRoutes, ...prefixRoutes];
}

/**
 * Defers `work` until the request's transaction has committed. `work` may revoke the caller's own token, which would
 * make a later commit fail.
 */
function asEffect(work: (call: Call) => Promise<Reply>): Decision<LeaseFact> {
  return { reply: {}, effect: async (call) => ({ reply: await work(call) }) };
}

function getLeaseId(fields: { readonly lease_id: string; readonly url_lease_id: string }): string {
  const { lease_id: inBody, url_lease_id: inPath } = fields;
  // Reject a lease id in the body that differs from the one in the path, because only the path was authorized.
  if (inBody !== '' && inPath !== '' && inBody !== inPath)
    throw new LockstepError('invalid-input', 'lease_id in the body differs from the lease id in the path');
  const leaseId = inBody === '' ? inPath : inBody;
  if (leaseId === '') throw new LockstepError('invalid-input', 'lease_id must be specified');
  return leaseId;
}
