import type { Client, JsonObject } from '@lockstep/client/client';
import { requestOrThrow } from './request-or-throw.ts';
import type { RevocationTestCases, AccessProbe } from './access-probe.ts';

/** Path of the secret that is read to test a token's access. */
export const probeSecretPath = 'secret/data/probe';
const createTokenRule = 'path "auth/token/create" { capabilities = ["update"] }';

/** Revocation test cases that revoke a token or restrict its policy. */
export const tokenRevocationCases: RevocationTestCases = {
  'token revoked': async (client, name) => {
    const { token } = await createReaderToken(client, name);
    return {
      probe: buildSecretReadProbe(token),
      revoke: (admin) => requestOrThrow(admin, ['write', 'auth/token/revoke', { token }]),
    };
  },
  'accessor revoked': async (client, name) => {
    const { token, accessor } = await createReaderToken(client, name);
    return {
      probe: buildSecretReadProbe(token),
      revoke: (admin) => requestOrThrow(admin, ['write', 'auth/token/revoke-accessor', { accessor }]),
    };
  },
  'parent revoked': async (client, name) => {
    const parent = await createReaderToken(client, name);
    const { token } = await createToken(client, { policies: [name] }, parent.token);
    return {
      probe: buildSecretReadProbe(token),
      revoke: (admin) => requestOrThrow(admin, ['write', 'auth/token/revoke', { token: parent.token }]),
    };
  },
  'policy tightened': async (client, name) => {
    const { token } = await createReaderToken(client, name);
    return {
      probe: buildSecretReadProbe(token),
      revoke: (admin) => requestOrThrow(admin, ['write', policyPath(name), { policy: createTokenRule }]),
    };
  },
  'policy deleted': async (client, name) => {
    const { token } = await createReaderToken(client, name);
    return {
      probe: buildSecretReadProbe(token),
      revoke: (admin) => requestOrThrow(admin, ['delete', policyPath(name)]),
    };
  },
};

export function buildSecretReadProbe(token: string): AccessProbe {
  return { operation: 'read', path: probeSecretPath, token, denialCodes: ['denied'] };
}

export async function writePolicy(client: Client, name: string): Promise<void> {
  const policy = `path "${probeSecretPath}" { capabilities = ["read"] }\n${createTokenRule}`;
  await requestOrThrow(client, ['write', policyPath(name), { policy }]);
}

function policyPath(name: string): string {
  return `sys/policies/acl/${name}`;
}

interface CreatedToken {
  readonly token: string;
  readonly accessor: string;
}

async function createReaderToken(client: Client, name: string): Promise<CreatedToken> {
  await writePolicy(client, name);
  return await createToken(client, { policies: [name] });
}

async function createToken(client: Client, fields: JsonObject, creator?: string): Promise<CreatedToken> {
  const { auth = {} } = await requestOrThrow(client, ['write', 'auth/token/create', { ...fields, ttl: '1h' }], creator);
  const { client_token: token, accessor } = auth;
  if (typeof token !== 'string' || typeof accessor !== 'string') throw new Error('auth/token/create returned no token');
  return { token, accessor };
}
