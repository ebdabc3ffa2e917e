import { setImmediate } from 'node:timers/promises';
import { batchTokenLengthMax } from '@lockstep/auth/token/limits';
import { tokenOfAccessor, type Token } from '@lockstep/auth/token/lookup';
import { type Call, defineEngine, type Engine, type Reply, type Route, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listField, textField } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { mapYielding } from '@lockstep/contract/work-budget';
import { resultantAcl } from '@lockstep/policy/resultant-acl';
import { effectiveCapabilities } from '@lockstep/policy/policy-path';
import { aliasField } from '@lockstep/contract/canonical';
import { describeRoutes } from './describe/describe-routes.ts';
import { explainDenial } from './explain-denial.ts';
import { denialIdLengthMax } from './denials.ts';
import { rightsOf, tokenPresented } from './gate.ts';
import type { Host } from './host.ts';
import { operatorRoutes } from './operator-routes.ts';
import { canonicalizePath } from './canonicalize.ts';

const pathFields = {
  paths: listField({ description: 'Paths to check', default: [] }),
  path: aliasField('paths', listField({ description: 'Deprecated: use paths', default: [] })),
};
type Paths = { readonly paths: readonly string[]; readonly path: readonly string[] };

/**
 * Returns the routes that report a token's capabilities and explain denials. They belong to the host because they read
 * its authorization state. They record no facts.
 */
export function capabilityRoutes(host: Host): Engine {
  return defineEngine<never>({
    kind: 'capabilities',
    description: 'token capabilities',
    facts: { encode: () => Buffer.alloc(0), decode: neverRecorded },
    routes: [...capabilitiesOn(host), ...insights(host), ...describeRoutes(host), ...operatorRoutes(host)],
    apply: neverRecorded,
  });
}

const route = routesOf<never>();

function capabilitiesOn(host: Host): readonly Route<never>[] {
  return [
    route({
      operation: 'write',
      path: 'capabilities-self',
      summary: 'Read the capabilities of the calling token on the given paths',
      fields: {
        ...pathFields,
        token: textField({ description: "Unused, as in Vault; Go's client sends it", max: batchTokenLengthMax }),
      },
      handle: async (call, fields) => ({ reply: await answer(host, callingToken(host, call), fields) }),
    }),
    route({
      operation: 'write',
      path: 'capabilities',
      summary: 'Read the capabilities of a token on the given paths',
      fields: { ...pathFields, token: textField({ description: 'Token to check', required: true }) },
      handle: async (call, fields) => {
        const token = tokenPresented(host, Secret.fromText(fields.token), call.now);
        if (token === undefined) throw new LockstepError('invalid-input', 'invalid token');
        return { reply: await answer(host, token, fields) };
      },
    }),
    route({
      operation: 'write',
      path: 'capabilities-accessor',
      summary: 'Read the capabilities of a token on the given paths, by accessor',
      fields: { ...pathFields, accessor: textField({ description: "The token's accessor", default: '' }) },
      handle: async (call, fields) => {
        if (fields.accessor === '') throw new LockstepError('invalid-input', 'missing accessor');
        const token = tokenOfAccessor(host.state(host.mounts.token), fields.accessor, call.now);
        if (token === undefined) throw new LockstepError('invalid-input', 'invalid accessor');
        return { reply: await answer(host, token, fields) };
      },
    }),
  ];
}

function insights(host: Host): readonly Route<never>[] {
  return [
    route({
      operation: 'read',
      path: 'internal/ui/resultant-acl',
      summary: 'Read the effective ACL of the calling token',
      fields: {},
      handle: async (call) => {
        const acl = rightsOf(host, callingToken(host, call))?.acl;
        // Compiling a large ACL and listing it should not share one turn of the event loop.
        await setImmediate();
        return { reply: { data: acl === undefined ? { root: false } : resultantAcl(acl) } };
      },
    }),
    route({
      operation: 'write',
      path: 'policies/explain',
      summary: 'Explain a denied request and suggest the narrowest rule that allows it',
      needsSudo: true,
      fields: {
        id: textField({ description: 'Denial id from the error message', required: true, max: denialIdLengthMax }),
      },
      handle: (call, fields) => ({ reply: { data: explainDenial(host, fields.id, call) } }),
    }),
  ];
}

function neverRecorded(): never {
  throw new Error('the capability routes record no facts');
}

function callingToken(host: Host, call: Call): Token {
  const found = call.presentedToken && tokenPresented(host, call.presentedToken, call.now);
  if (found === undefined) throw new LockstepError('denied', 'missing client token');
  return found;
}

/** Returns capabilities by path. For older clients, a single path's result is also returned as `capabilities`. */
async function answer(host: Host, token: Token, { paths, path }: Paths): Promise<Reply> {
  const asked = paths.length > 0 ? paths : path;
  if (asked.length === 0) throw new LockstepError('invalid-input', 'paths must be supplied');
  const acl = rightsOf(host, token)?.acl;
  const capabilities = (path: string): readonly string[] =>
    acl === undefined ? ['deny'] : effectiveCapabilities(acl, canonicalizePath(host, path.replace(/^\/+/, '')));
  const byPath = Object.fromEntries(await mapYielding(asked, (one) => [one, capabilities(one)] as const));
  return { data: asked.length === 1 ? { ...byPath, capabilities: Object.values(byPath)[0] } : byPath };
}
