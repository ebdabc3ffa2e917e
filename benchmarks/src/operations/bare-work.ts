import { generateKeyPairSync, sign } from 'node:crypto';

const message = Buffer.alloc(256);

/**
 * The work of the bare server, by name. Each function prepares its keys, and returns the function that answers a
 * request. That does the cryptography that the operation needs, without a token, an audit log or storage.
 */
export const bareWork = {
  health: () => () => ({ initialized: true, sealed: false, server_time_utc: Math.floor(Date.now() / 1_000) }),
  'issue-p384': () => {
    const ca = generateKeyPairSync('ec', { namedCurve: 'P-384' });
    return () => ({
      private_key: generateKeyPairSync('ec', { namedCurve: 'P-384' }).privateKey.export({
        type: 'sec1',
        format: 'pem',
      }),
      signature: sign('sha384', message, ca.privateKey).toString('base64'),
    });
  },
} satisfies { readonly [name: string]: () => () => object };

export type BareWork = keyof typeof bareWork;
