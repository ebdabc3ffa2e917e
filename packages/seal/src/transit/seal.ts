import { Secret } from '@lockstep/contract/secret';
import { createEnvelopeSeal } from '../envelope-seal.ts';
import { defineSeal, type AutoSealDefinition } from '../seal-kind.ts';
import { createTransitKeyService, type TransitSettings } from './transit.ts';

export const transitSeal: AutoSealDefinition = defineSeal<TransitSettings>({
  type: 'transit',
  keys: {
    address: 'URL of the server with the transit engine.',
    token: 'Token that may encrypt and decrypt with the key.',
    key_name: 'Name of the transit key.',
    mount_path: 'Mount path of the transit engine.',
    namespace: 'Namespace of the transit engine.',
    tls_ca_cert: 'PEM file with the CA certificates to trust.',
  },
  read: (entry) => {
    const address = entry.url('address', 'VAULT_ADDR') ?? entry.required('address', 'VAULT_ADDR');
    return {
      name: entry.name,
      address,
      token: Secret.fromText(entry.required('token', 'VAULT_TOKEN')),
      keyName: entry.required('key_name', 'VAULT_TRANSIT_SEAL_KEY_NAME'),
      mountPath: entry.setting('mount_path', 'VAULT_TRANSIT_SEAL_MOUNT_PATH') ?? 'transit/',
      namespace: entry.setting('namespace', 'VAULT_NAMESPACE'),
      caPem: entry.caFile('tls_ca_cert', 'VAULT_CACERT'),
    };
  },
  open: (settings, { random }) => createEnvelopeSeal(createTransitKeyService(settings), random),
});
