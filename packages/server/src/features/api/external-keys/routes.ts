import type { Engine } from '@lockstep/contract/engine';
import { notImplemented, rejectVaultFields } from '@lockstep/contract/vault-fields';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { createConfigRoutes, createRegionRoutes } from './config-routes.ts';
import type { ExternalSigner } from './external-signer.ts';
import { createHealthRoute } from './health-route.ts';
import { createKeyRoutes, grantRoutes } from './key-routes.ts';
import { defineWriteVerifier, type Members } from './verify-write.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';

/** Returns the routes of `sys/external-keys`, which follow those of OpenBao 2.7. */
export function createExternalKeyRoutes(runtime: LogWriter, signer: ExternalSigner, members: Members): Engine {
  const verifier = defineWriteVerifier(signer, members);
  const configs = 'configs/*|regions/*';
  return defineRoutes<SystemFact>({
    kind: 'external-keys',
    description: 'keys in an HSM or KMS',
    facts: systemFacts,
    vaultFields: [
      rejectVaultFields(configs, 'tls_skip_verify', 'set tls_ca_cert_bytes instead', false),
      rejectVaultFields(
        configs,
        'tls_server_name tls_client_cert_bytes tls_client_key_bytes session_token',
        notImplemented,
      ),
      rejectVaultFields(configs, 'disable_software_encryption', 'external keys only sign', false),
      rejectVaultFields(
        'keys/*',
        'mechanism rsa_oaep_hash',
        'external keys only sign, and the mount selects the algorithm',
      ),
    ],
    routes: [
      ...createConfigRoutes(verifier),
      ...createRegionRoutes(verifier),
      ...createKeyRoutes(verifier),
      ...grantRoutes,
      createHealthRoute(runtime, signer, members),
    ],
  });
}
