import { assert } from '@lockstep/contract/errors';
import { awskms } from './aws-kms.ts';
import { pkcs11 } from './pkcs11.ts';
import type { SignerPlugin } from './signer-plugin.ts';
import { transit } from './transit.ts';

export const signerPlugins: ReadonlyMap<string, SignerPlugin> = new Map(Object.entries({ pkcs11, awskms, transit }));

export function getSignerPlugin(name: string): SignerPlugin {
  const plugin = signerPlugins.get(name);
  assert(plugin !== undefined, 'the plugin of a config is validated before it is stored');
  return plugin;
}
