import { generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, type TryEngineOptions, tryEngine } from '@lockstep/contract/try-engine';
import { spiffe } from './engine.ts';

export const publicKey = String(
  generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'pem' }),
);

/** Returns a mount for `example.org` with the role `web`. */
export async function openMount(
  config: JsonObject = {},
  options: Partial<TryEngineOptions> = {},
): Promise<EngineHarness> {
  const mount = tryEngine(spiffe, { random: randomBytes, mountPath: 'spiffe/', ...options });
  await mount.request('write', 'config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256', ...config });
  await mount.request('write', 'role/web', { template: '/web' });
  return mount;
}

export async function mintCertificate(
  mount: EngineHarness,
  fields: JsonObject = { public_key: publicKey },
): Promise<X509Certificate> {
  return new X509Certificate(
    (await mount.request('write', 'role/web/mintx509', fields)).data?.['certificate'] as string,
  );
}

export async function mintToken(mount: EngineHarness, fields: JsonObject = {}): Promise<string> {
  return (await mount.request('write', 'role/web/mintjwt', { audience: 'api', ...fields })).data?.['token'] as string;
}

export const readText = async (mount: EngineHarness, path: string): Promise<string> =>
  Buffer.from((await mount.request('read', path)).raw?.body ?? []).toString();

export interface PublishedBundle {
  readonly keys: readonly { readonly use: string; readonly kid?: string; readonly x5c?: readonly string[] }[];
  readonly spiffe_sequence: number;
}

export const readBundle = async (mount: EngineHarness): Promise<PublishedBundle> =>
  JSON.parse(await readText(mount, 'trust_bundle/web'));
