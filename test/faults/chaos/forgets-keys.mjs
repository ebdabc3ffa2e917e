// Deliberate bug: the node ignores idempotency keys, so a retried request takes effect twice.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/server/src/request/steps/commit/idempotency.ts',
    from: 'if (request.idempotencyKey === undefined) return undefined;',
    to: 'return undefined;',
  },
]);
