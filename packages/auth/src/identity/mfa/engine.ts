// Routes that configure login MFA, below identity/mfa/. The identity engine applies their facts, and the server checks
// each login against the enforcements.
import { defineEngine, type Engine } from '@lockstep/contract/engine';
import { type IdentityFact, identityFacts } from '../facts.generated.ts';
import { applyIdentityFact } from '../apply.ts';
import { createEnforcementRoutes } from './enforcement-routes.ts';
import type { MfaEngineRuntime } from './mfa-runtime.ts';
import { createMethodRoutes } from './method-routes.ts';
import { createSecretRoutes } from './secret-routes.ts';

/** Creates the routes of `identity/mfa/`. Serve them with the state of the identity mount. */
export function createMfaEngine(runtime: MfaEngineRuntime): Engine {
  return defineEngine<IdentityFact>({
    kind: 'identity',
    description: 'login MFA',
    facts: identityFacts,
    routes: [...createMethodRoutes(runtime), ...createSecretRoutes(runtime), ...createEnforcementRoutes(runtime)],
    apply: applyIdentityFact,
  });
}
