import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, listField } from '@lockstep/contract/fields';
import type { SystemFact } from '../facts.generated.ts';
import { defaultRateLimitExemptPaths, readRateLimitExemptPaths } from './read-quotas.ts';

/** Maximum number of paths exempt from rate limits. Every request is checked against them. */
const rateLimitExemptPathsMax = 100;

const route = createRouteFactory<SystemFact>();

export const quotaConfigRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'quotas/config',
    summary: 'Read the quota configuration',
    fields: {},
    handle: ({ state }) => ({
      reply: {
        data: {
          // Rate-limited requests are always audited, regardless of this setting.
          enable_rate_limit_audit_logging: true,
          enable_rate_limit_response_headers: false,
          rate_limit_exempt_paths: readRateLimitExemptPaths(state),
        },
      },
    }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'quotas/config',
    summary: 'Set the paths that are exempt from rate limits',
    fields: {
      rate_limit_exempt_paths: listField({
        description: 'Path prefixes that are exempt from rate limits',
        max: rateLimitExemptPathsMax,
        creationDefault: { value: defaultRateLimitExemptPaths },
      }),
      enable_rate_limit_audit_logging: booleanField({
        description: 'Ignored: rate-limited requests are always audited',
        default: true,
      }),
      enable_rate_limit_response_headers: booleanField({
        display: 'hidden',
        description: 'Not supported',
        default: false,
      }),
    },
    handle: ({ state }, fields) => {
      if (fields.enable_rate_limit_response_headers)
        throw fieldError('enable_rate_limit_response_headers', 'is not supported');
      const exemptPaths = fields.rate_limit_exempt_paths ?? readRateLimitExemptPaths(state);
      return { facts: [{ type: 'quotasConfigured', exemptPaths }], reply: {} };
    },
  }),
];
