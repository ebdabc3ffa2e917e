import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, integerField } from '@lockstep/contract/fields';
import { memoizeParser } from '@lockstep/contract/state';
import { type CertConfig, certConfigCodec, type CertFact } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';

const route = createRouteFactory<CertFact>();
const decode = memoizeParser((bytes) => certConfigCodec.decode(bytes));

export function readConfig(call: Pick<Call, 'state'>): CertConfig {
  const stored = call.state.get(configStorageKey);
  return stored === undefined ? certConfigCodec.initial : decode(stored);
}

interface ConfigInput {
  readonly disable_binding: boolean | undefined;
  readonly enable_identity_alias_metadata: boolean | undefined;
  readonly ocsp_cache_size: number | undefined;
}

function writeConfig(call: Call, input: ConfigInput): Decision<CertFact> {
  const before = readConfig(call);
  const size = input.ocsp_cache_size;
  if (size !== undefined && (size < 2 || size > 100_000))
    throw new LockstepError('invalid-input', 'invalid cache size, must be >= 2 and <= 100000');
  const config: CertConfig = {
    renewsWithoutCertificate: input.disable_binding ?? before.renewsWithoutCertificate,
    hasAliasMetadata: input.enable_identity_alias_metadata ?? before.hasAliasMetadata,
    ocspCacheSize: size ?? before.ocspCacheSize,
  };
  return { facts: [{ type: 'configWritten', ...config }], reply: {} };
}

export const configRoutes: readonly Route<CertFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Update the cert auth configuration',
    fields: {
      disable_binding: booleanField({ description: 'Allow token renewal without the certificate used at login' }),
      enable_identity_alias_metadata: booleanField({
        description: 'Store certificate metadata on the entity alias, for use in policy templates',
      }),
      ocsp_cache_size: integerField({ description: 'Number of OCSP responses cached per node' }),
    },
    form: { update: 'merge' },
    handle: writeConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the cert auth configuration',
    fields: {},
    handle: (call) => {
      const { renewsWithoutCertificate, hasAliasMetadata, ocspCacheSize } = readConfig(call);
      return {
        reply: {
          data: {
            disable_binding: renewsWithoutCertificate,
            enable_identity_alias_metadata: hasAliasMetadata,
            ocsp_cache_size: ocspCacheSize,
          },
        },
      };
    },
  }),
];
