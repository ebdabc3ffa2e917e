// Routes of the token store, mounted at auth/token/.
import { trimmedField } from '@lockstep/contract/canonical';
import { type Call, type Decision, defineEngine, type Engine, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { durationField, textField } from '@lockstep/contract/fields';
import { createPageLimitField, listPage, type PageRequest } from '@lockstep/contract/list-page';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { secretField } from '@lockstep/contract/secret-fields';
import { ignoreVaultFields } from '@lockstep/contract/vault-fields';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import { applyTokenFact } from './apply.ts';
import { createTokenFields, entityIdField } from './create-fields.ts';
import { createToken } from './create-token.ts';
import { type TokenFact, tokenFacts } from './facts.generated.ts';
import { batchTokenLengthMax, tokenLengthMax } from './limits.ts';
import { type Token, keepIfAlive } from './lookup.ts';
import { renewToken } from './renew-token.ts';
import { formatTokenLookup, listInheritedPolicies } from './replies.ts';
import {
  findTokenByValue,
  revealCallerToken,
  findAnyTokenByAccessor,
  findAnyTokenByValue,
  requireTokenByAccessor,
  requireCallerToken,
} from './require-token.ts';
import { roleRoutes } from './roles.ts';
import { revokeToken } from './revoke-token.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';
import { accessorPrefix } from './keys.ts';
import { sourcesFactVersion } from '@lockstep/contract/login-source';

/**
 * Maximum accessors per list response. Larger lists fail with a pagination hint instead of being truncated silently.
 */
const listedAccessorsMax = 100_000;

const token = secretField(trimmedField(textField({ description: 'The token', default: '', max: batchTokenLengthMax })));
const accessor = textField({ description: "The token's accessor", default: '', max: tokenLengthMax });
const increment = durationField({ description: 'Requested TTL', default: 0 });
const route = createBuiltInRouteFactory<TokenFact>();

function lookup(
  call: Call,
  stored: Token | undefined,
  { presentedToken, runtime }: { readonly presentedToken: string; readonly runtime: TokenEngineRuntime },
): Decision<TokenFact> {
  const found = stored && runtime.applySources(stored);
  if (found === undefined) throw new LockstepError('denied', 'bad token');
  // Omit the identity fields if empty: clients distinguish a missing list from an empty one.
  const identity = listInheritedPolicies(runtime, found);
  // `external_namespace_policies` stays empty, because filling it would read the groups of every descendant namespace.
  const identityFields = identity.length === 0 ? {} : { identity_policies: identity, external_namespace_policies: {} };
  const path = found.namespace === '' ? {} : { namespace_path: call.namespace.path };
  return { reply: { data: { ...formatTokenLookup(call, found, presentedToken), ...identityFields, ...path } } };
}

function requireByValue(call: Call, value: string, runtime: TokenEngineRuntime): Token {
  const found = findTokenByValue(call, value, runtime);
  if (found === undefined) throw new LockstepError('invalid-input', 'token not found');
  return found;
}

const createRoutes = (runtime: TokenEngineRuntime): readonly Route<TokenFact>[] => [
  route.harmless({
    operation: 'write',
    path: 'create',
    issues: 'token',
    summary: "Create a child of the caller's token",
    fields: createTokenFields,
    onRepeat: 'supersede',
    handle: (call, fields) =>
      createToken(call, fields, { runtime, mode: { isOrphan: false, path: 'auth/token/create' } }),
  }),
  route.harmless({
    operation: 'write',
    path: 'create-orphan',
    issues: 'token',
    restrictedBy: ['create'],
    summary: 'Create an orphan token',
    fields: { ...createTokenFields, entity_id: entityIdField },
    onRepeat: 'supersede',
    handle: (call, { entity_id: entityId, ...fields }) =>
      createToken(call, fields, { runtime, mode: { isOrphan: true, path: 'auth/token/create-orphan', entityId } }),
  }),
];

const lookupRoutes = (runtime: TokenEngineRuntime): readonly Route<TokenFact>[] => [
  // The Go client uses GET; older clients use POST.
  ...(['read', 'write'] as const).map((operation) =>
    route.harmless({
      operation,
      path: 'lookup-self',
      comparedState: 'none',
      findSubject: () => ({ kind: 'token', value: '' }),
      summary: "Look up the caller's token",
      fields: {},
      handle: (call) =>
        lookup(call, requireCallerToken(call, runtime), { presentedToken: revealCallerToken(call), runtime }),
    }),
  ),
  ...(['read', 'write'] as const).map((operation) =>
    route.harmless({
      operation,
      path: 'lookup',
      comparedState: 'none',
      summary: 'Look up a token',
      lockExemption: 'revocation',
      fields: { token },
      findSubject: (fields) => ({ kind: 'token', value: fields.token }),
      handle: (call, fields) =>
        fields.token === ''
          ? lookup(call, requireCallerToken(call, runtime), { presentedToken: revealCallerToken(call), runtime })
          : lookup(call, findTokenByValue(call, fields.token, runtime), { presentedToken: fields.token, runtime }),
    }),
  ),
  route.harmless({
    operation: 'write',
    path: 'lookup-accessor',
    summary: 'Look up a token by accessor, without revealing the token',
    lockExemption: 'revocation',
    fields: { accessor },
    handle: (call, fields) =>
      lookup(call, requireTokenByAccessor(call, fields.accessor), { presentedToken: '', runtime }),
  }),
  route.harmless({
    operation: 'list',
    path: 'accessors',
    summary: 'List the accessors of all tokens',
    lockExemption: 'revocation',
    fields: {
      after: textField({ description: 'List only accessors after this one', default: '' }),
      limit: createPageLimitField(listedAccessorsMax),
    },
    needsSudo: true,
    handle: async (call, fields) => ({ reply: { data: { keys: await listAccessors(call, fields) } } }),
  }),
];

/** Returns a call for finding a token that its holder may be using or renewing. */
function ignoreTokenActivity(call: Call): Call {
  return {
    ...call,
    state: ignoreConflicts(call.state, 'a token that has ended stays invalid if it is renewed or revoked'),
  };
}

const renewRoutes = (runtime: TokenEngineRuntime): readonly Route<TokenFact>[] => [
  route.harmless({
    operation: 'write',
    path: 'renew-self',
    isPriority: true,
    findSubject: () => ({ kind: 'token', value: '' }),
    summary: "Renew the caller's token",
    fields: { increment },
    onRepeat: 'supersede',
    handle: (call, fields) =>
      renewToken(
        call,
        {
          token: requireCallerToken(call, runtime),
          incrementSeconds: fields.increment,
          presentedToken: revealCallerToken(call),
        },
        runtime,
      ),
  }),
  route.harmless({
    operation: 'write',
    path: 'renew',
    isPriority: true,
    summary: 'Renew a token',
    fields: { token, increment },
    findSubject: (fields) => ({ kind: 'token', value: fields.token }),
    onRepeat: 'supersede',
    handle: (call, fields) =>
      renewToken(
        call,
        {
          token: requireByValue(ignoreTokenActivity(call), fields.token, runtime),
          incrementSeconds: fields.increment,
          presentedToken: fields.token,
        },
        runtime,
      ),
  }),
  route.harmless({
    operation: 'write',
    path: 'renew-accessor',
    isPriority: true,
    summary: 'Renew a token by accessor',
    fields: { accessor, increment },
    onRepeat: 'supersede',
    handle: (call, fields) =>
      renewToken(
        call,
        {
          token: requireTokenByAccessor(ignoreTokenActivity(call), fields.accessor),
          incrementSeconds: fields.increment,
          presentedToken: '',
        },
        runtime,
      ),
  }),
];

const revokeRoutes = (runtime: TokenEngineRuntime): readonly Route<TokenFact>[] => [
  route.harmless({
    operation: 'write',
    path: 'revoke-self',
    isPriority: true,
    findSubject: () => ({ kind: 'token', value: '' }),
    summary: "Revoke the caller's token and its descendants",
    allowedWhenDiskFull: true,
    fields: {},
    handle: (call) => revokeToken(requireCallerToken(call, runtime), { orphansChildren: false }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'revoke',
    isPriority: true,
    summary: 'Revoke a token and its descendants',
    lockExemption: 'revocation',
    allowedWhenDiskFull: true,
    fields: { token },
    findSubject: (fields) => ({ kind: 'token', value: fields.token }),
    handle: (call, fields) => revokeToken(findAnyTokenByValue(call, fields.token, runtime), { orphansChildren: false }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'revoke-accessor',
    isPriority: true,
    summary: 'Revoke a token and its descendants by accessor',
    lockExemption: 'revocation',
    allowedWhenDiskFull: true,
    fields: { accessor },
    handle: (call, fields) =>
      revokeToken(
        findAnyTokenByAccessor(call, fields.accessor),
        { orphansChildren: false },
        'No token found with this accessor',
      ),
  }),
  route.reviewed({
    operation: 'write',
    path: 'revoke-orphan',
    isPriority: true,
    restrictedBy: ['revoke'],
    summary: 'Revoke a token and orphan its children',
    lockExemption: 'revocation',
    allowedWhenDiskFull: true,
    fields: { token },
    findSubject: (fields) => ({ kind: 'token', value: fields.token }),
    needsSudo: true,
    handle: (call, fields) => {
      const found = findAnyTokenByValue(ignoreTokenActivity(call), fields.token, runtime);
      // A limited-use token has no children, and its holder changes its use count.
      if (found?.numUses !== 0) return revokeToken(found, { orphansChildren: false });
      // The children of an invalid token are invalid too. Orphaning them would make them valid again.
      const isValid =
        keepIfAlive(call.state, found, call.now) !== undefined && runtime.applySources(found) !== undefined;
      const decision = revokeToken(found, { orphansChildren: isValid });
      if (!isValid || call.factVersion < sourcesFactVersion) return decision;
      const kept = { type: 'originKept', id: found.id, origin: runtime.describeOrigin(found) } as const;
      return { ...decision, facts: [...(decision.facts ?? []), kept] };
    },
  }),
];

/** No-op route for compatibility with scripts that call Vault's tidy endpoint. */
const tidyRoute = route.reviewed({
  operation: 'write',
  path: 'tidy',
  summary: 'Do nothing; expired tokens are deleted automatically',
  fields: {},
  handle: () => ({
    reply: {
      warnings: ['Expired tokens are deleted automatically; there is nothing to tidy.'],
      http: { status: 202, headers: {} },
    },
  }),
});

/** Creates the token engine, using the node services in `runtime`. */
export function createTokenEngine(runtime: TokenEngineRuntime): Engine {
  return defineEngine<TokenFact>({
    class: 'auth',
    kind: 'token',
    inventory: { listRoleRequests: (name) => [{ path: `create/${name}`, action: 'create a token with' }] },
    description: 'Token-based authentication',
    vaultFields: [ignoreVaultFields('(lookup|renew)-self', 'token')],
    isWorkerSafe: true,
    facts: tokenFacts,
    standby: { ordinaryWrites: ['create*', 'lookup*', 'renew*', 'tidy'] },
    routes: [
      ...createRoutes(runtime),
      ...roleRoutes(runtime),
      ...lookupRoutes(runtime),
      // Renewing a token calls its auth method.
      // A renewal calls the token's auth method. The server knows that method in advance only for the caller's token.
      ...renewRoutes(runtime).map((renewal) => ({ ...renewal, needsMainThread: renewal.path !== 'renew-self' })),
      ...revokeRoutes(runtime),
      tidyRoute,
    ],
    apply: applyTokenFact,
  });
}

/** The token engine's `apply` function on its own, for callers that do not have a `TokenEngineRuntime`. */
export const tokenFactApplier: Pick<Engine, 'apply' | 'decodeFact'> = {
  decodeFact: tokenFacts.decode,
  apply: (state, fact, at) => applyTokenFact(state, tokenFacts.decode(fact), at),
};

/**
 * Lists accessors in byte order, including those of expired tokens that are not yet deleted. Throws if the list is
 * empty or exceeds the limit.
 */
async function listAccessors(call: Call, page: PageRequest): Promise<readonly string[]> {
  const accessors = await listPage(call.state, accessorPrefix(call.namespace.id), page, listedAccessorsMax);
  if (accessors.length === 0) throw new LockstepError('not-found', '');
  return accessors;
}
