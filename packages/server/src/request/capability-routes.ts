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
  paths: listField({ description: 'Paths to tell the capabilities on', default: [] }),
  path: aliasField('paths', listField({ description: 'Deprecated: use paths', default: [] })),
};
type Paths = { readonly paths: readonly string[]; readonly path: readonly string[] };

/**
 * What a token may do, and why a request was refused. These routes read what the host reads for every request and record nothing, so
 * they are the host's own.
 */
export function capabilityRoutes(host: Host): Engine {
  return defineEngine<never>({
    kind: 'capabilities',
    description: 'what a token may do',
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
      summary: 'What the calling token may do on the given paths',
      fields: {
        ...pathFields,
        token: textField({ description: "Unused, as in Vault; Go's client sends it", max: batchTokenLengthMax }),
      },
      handle: async (call, fields) => ({ reply: await answer(host, callingToken(host, call), fields) }),
    }),
    route({
      operation: 'write',
      path: 'capabilities',
      summary: 'What a given token may do on the given paths',
      fields: { ...pathFields, token: textField({ description: 'The token to ask about', required: true }) },
      handle: async (call, fields) => {
        const token = tokenPresented(host, Secret.fromText(fields.token), call.now);
        if (token === undefined) throw new LockstepError('invalid-input', 'invalid token');
        return { reply: await answer(host, token, fields) };
      },
    }),
    route({
      operation: 'write',
      path: 'capabilities-accessor',
      summary: 'What the token of an accessor may do on the given paths',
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
      summary: 'All that the calling token may do, as consoles ask for it',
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
      summary: 'Why a request was refused, and the smallest rule that would allow it',
      needsSudo: true,
      fields: {
        id: textField({ description: 'The id in the refusal', required: true, max: denialIdLengthMax }),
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

/** Where one path is asked about, its capabilities stand there under that name too, for older clients. */
async function answer(host: Host, token: Token, { paths, path }: Paths): Promise<Reply> {
  const asked = paths.length > 0 ? paths : path;
  if (asked.length === 0) throw new LockstepError('invalid-input', 'paths must be supplied');
  const acl = rightsOf(host, token)?.acl;
  const capabilities = (path: string): readonly string[] =>
    acl === undefined ? ['deny'] : effectiveCapabilities(acl, canonicalizePath(host, path.replace(/^\/+/, '')));
  const byPath = Object.fromEntries(await mapYielding(asked, (one) => [one, capabilities(one)] as const));
  return { data: asked.length === 1 ? { ...byPath, capabilities: Object.values(byPath)[0] } : byPath };
}
