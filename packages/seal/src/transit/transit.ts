import { isObject } from '@lockstep/contract/fields';
import { SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { requestJson, requireStringField } from '../request-json.ts';
import type { KeyManagementService } from '../envelope-seal.ts';
import { transitTokenRenewalTimeoutMs } from '../limits.ts';

/**
 * Settings of Vault's `seal "transit"` block, which uses a transit key in another Lockstep, Vault or OpenBao cluster.
 */
export interface TransitSettings {
  readonly name: string;
  readonly address: string;
  readonly token: Secret;
  readonly keyName: string;
  readonly mountPath: string;
  readonly namespace: string | undefined;
  readonly caPem: string | undefined;
}

export function createTransitKeyService(settings: TransitSettings): KeyManagementService {
  const { name, address, token, keyName, mountPath, namespace, caPem: ca } = settings;
  const origin = address.replace(/\/+$/, '');
  const headers = {
    'X-Vault-Token': token.revealText(),
    ...(namespace === undefined ? {} : { 'X-Vault-Namespace': namespace }),
  };
  const post = async (
    path: string,
    body: object,
    signal: AbortSignal,
  ): Promise<{ readonly [name: string]: unknown }> => {
    const url = `${origin}/v1/${path}`;
    const { data } = await requestJson({
      name,
      url,
      method: 'POST',
      headers,
      body,
      ca,
      caSetting: 'tls_ca_cert',
      signal,
    });
    if (!isObject(data)) throw new SealError('invalid-response', `seal "${name}" returned a response without data`);
    return data;
  };
  // Renewal keeps a periodic token alive. Failures are ignored, because a non-renewable token still works until it
  // expires.
  const renewToken = async (signal: AbortSignal): Promise<void> => {
    const url = `${origin}/v1/auth/token/renew-self`;
    await requestJson({ name, url, method: 'POST', headers, body: {}, ca, signal }).catch((error: unknown) => {
      if (!(error instanceof SealError)) throw error;
    });
  };
  const buildPath = (operation: string, key: string): string =>
    `${mountPath.replace(/^\/+|\/+$/g, '')}/${operation}/${encodeURIComponent(key)}`;
  return {
    name,
    kind: 'transit',
    encrypt: async (key, signal) => {
      const response = await post(
        buildPath('encrypt', keyName),
        { plaintext: key.reveal().toString('base64') },
        signal,
      );
      return { keyId: keyName, ciphertext: Buffer.from(requireStringField(response, 'ciphertext', name)) };
    },
    decrypt: async ({ keyId, ciphertext }, signal) => {
      const response = await post(
        buildPath('decrypt', keyId),
        { ciphertext: Buffer.from(ciphertext).toString() },
        signal,
      );
      const key = new Secret(Buffer.from(requireStringField(response, 'plaintext', name), 'base64'));
      await renewToken(AbortSignal.any([signal, AbortSignal.timeout(transitTokenRenewalTimeoutMs)]));
      return key;
    },
  };
}
