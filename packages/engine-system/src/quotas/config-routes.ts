import { type Route, routesOf } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, listField } from '@lockstep/contract/fields';
import type { SystemFact } from '../facts.generated.ts';
import { exemptPathsMax } from '../limits.ts';
import { readExemptPaths } from './read-quotas.ts';

const route = routesOf<SystemFact>();

export const quotaConfigRoutes: readonly Route<SystemFact>[] = [
  route({
    operation: 'read',
    path: 'quotas/config',
    summary: 'Which paths no rate limit counts',
    fields: {},
    handle: ({ state }) => ({
      reply: {
        data: {
          // Each refusal has its line in the audit, whatever is asked for.
          enable_rate_limit_audit_logging: true,
          enable_rate_limit_response_headers: false,
          rate_limit_exempt_paths: readExemptPaths(state),
        },
      },
    }),
  }),
  route({
    operation: 'write',
    path: 'quotas/config',
    summary: 'Say which paths no rate limit counts',
    fields: {
      rate_limit_exempt_paths: listField({ description: 'Each with all that begins so', max: exemptPathsMax }),
      enable_rate_limit_audit_logging: booleanField({ description: 'It always is', default: true }),
      enable_rate_limit_response_headers: booleanField({ description: 'Not offered', default: false }),
    },
    handle: ({ state }, fields) => {
      if (fields.enable_rate_limit_response_headers)
        throw fieldError('enable_rate_limit_response_headers', 'is not offered');
      const exemptPaths = fields.rate_limit_exempt_paths ?? readExemptPaths(state);
      return { facts: [{ type: 'quotasConfigured', exemptPaths }], reply: {} };
    },
  }),
];
