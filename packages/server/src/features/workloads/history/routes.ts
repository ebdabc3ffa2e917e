// Serves `sys/history`. `apply/history` records the versions.
import { groupCodec } from '@lockstep/auth/identity/facts.generated';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { type Call, createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { ObjectHistory, ObjectVersion } from '@lockstep/reports/history-reports';
import type { JsonObject } from '@lockstep/contract/json';
import { findEquivalentPathRefusal, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import { decodeStoredPolicy } from '@lockstep/policy/stored-policy';
import { historyEngine } from '../../../apply/history/engine.ts';
import { type HistoryFact, historyFacts } from '../../../apply/history/facts.generated.ts';
import { deletedHistoryRetentionMs } from '../../../apply/history/limits.ts';
import { readVersion, readVersionIndex } from '../../../apply/history/records.ts';
import { ownerRecordCodec } from '../../../apply/services/facts.generated.ts';
import { canonicalizeRequestTarget } from '../../../request/routing/canonicalize.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import type { Authorizer } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { requireCallerPermissions } from '../../api/namespaces/visible-namespaces.ts';
import { formatOwnerRecord } from '../../../request/services/owner-records.ts';

type Format = (content: Uint8Array) => JsonObject;

const parseJson: Format = (content) => JSON.parse(Buffer.from(content).toString());

/** By the pattern of the route that reads the object. */
const formats: ReadonlyMap<string, Format> = new Map<string, Format>([
  ['sys/services/:name', parseJson],
  ['sys/access-rules/:name', parseJson],
  ['sys/service-owners/:name', (content) => formatOwnerRecord(ownerRecordCodec.decode(content))],
  ['sys/policies/acl/:name*', formatPolicy],
  ['identity/group/name/:name', formatGroup],
  ['identity/group/id/:id', formatGroup],
]);

export function createHistoryRoutes(runtime: Authorizer): Engine {
  const read = createRouteFactory<HistoryFact>().harmless({
    operation: 'read',
    path: 'history',
    summary: 'Read the versions of a service, policy, group, owner record or access rule that the token can read',
    fields: { path: textField({ description: 'API path of the object', required: true, max: 600 }) },
    policyCheck: 'deny-only',
    handle: (call, { path }) => ({ reply: { data: readHistory(call, requireReadable(runtime, call, path)) } }),
  });
  return defineRoutes<HistoryFact>({
    kind: historyEngine.kind,
    description: historyEngine.description,
    facts: historyFacts,
    routes: [read],
    due: async ({ cluster }) => ({
      facts: [{ type: 'historyExpired', untilMs: Math.max(1, cluster.time().stableMs - deletedHistoryRetentionMs) }],
      reply: {},
    }),
  });
}

/** Authorizes the caller as for an unwrapped read of `path`, and returns the path's canonical form. */
function requireReadable(
  runtime: Authorizer,
  call: Call,
  path: string,
): { readonly path: string; readonly format: Format } {
  const scope = getCallScope(call);
  const { acl } = requireCallerPermissions(runtime, call);
  const mount = resolveMount(runtime, scope, 'read', path);
  const found = mount?.routes.find('read', mount.relativePath);
  const match = found?.kind === 'found' ? found.match : undefined;
  const format = formats.get(`${mount?.view.path}${match?.route.aliasOf ?? match?.route.path}`);
  if (mount === undefined || match === undefined || format === undefined)
    throw fieldError('path', `must have one of the forms ${[...formats.keys()].join(', ')}`);
  const target = canonicalizeRequestTarget({ operation: 'read', path }, mount.view.path, match);
  const given = { ...target, parameters: {}, wrapSeconds: undefined };
  const isAllowed = listRequiredAclChecks(acl, target).every(
    (check) =>
      check.acl.allows(check.path, 'read', given) && (!match.route.needsSudo || check.acl.allowsSudo(check.path)),
  );
  if (!isAllowed || findEquivalentPathRefusal(acl, target, { anyOf: ['read'], given }) !== undefined)
    throw new LockstepError('denied', 'permission denied', { hint: `the token needs "read" on ${target.path}` });
  return { path: target.storedPath.replace(/^sys\/policy\//, 'sys/policies/acl/'), format };
}

function readHistory({ state }: Call, { path, format }: ReturnType<typeof requireReadable>): ObjectHistory {
  const { lastVersion, sizes } = readVersionIndex(state, path);
  if (lastVersion === 0) throw new LockstepError('not-found', `no change of "${path}" is recorded`);
  const versions = sizes.flatMap((_, age): ObjectVersion | readonly [] => {
    const stored = readVersion(state, path, lastVersion - age);
    if (stored === undefined) return [];
    const { addedMembers: added, removedMembers: removed, content } = stored;
    return {
      version: lastVersion - age,
      time: new Date(stored.timeMs).toISOString(),
      author: { actor: stored.actor, entity_id: stored.entityId, name: stored.name || stored.actor },
      deleted: stored.isDeletion,
      data: content === undefined ? null : format(content),
      ...(added.length + removed.length === 0 ? {} : { members: { added, removed } }),
    };
  });
  return { path, versions, omitted: lastVersion - versions.length };
}

function formatPolicy(content: Uint8Array): JsonObject {
  const { text, allowsSlashes } = decodeStoredPolicy(content);
  return { policy: text, ...(allowsSlashes ? { allow_slashes_in_identity_templates: true } : {}) };
}

function formatGroup(content: Uint8Array): JsonObject {
  const { id, name, isExternal, policies, aliasId, metadata: pairs } = groupCodec.decode(content);
  const metadata = Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
  return { id, name, type: isExternal ? 'external' : 'internal', policies, metadata, alias_id: aliasId };
}
