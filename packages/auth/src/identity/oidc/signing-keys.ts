import { readTimedRecord, shiftFieldsBack } from '@lockstep/contract/cluster-time';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { memoizeParser } from '@lockstep/contract/state';
import { generateUuid } from '@lockstep/contract/uuid';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import { oidcSigningKeyStorageKey, oidcKeyPrefix } from '../keys.ts';
import { type IdentityFact, type OidcKey, oidcKeyCodec, type OidcKeyVersion } from '../facts.generated.ts';

/** Maximum published versions of an OIDC signing key. Automatic rotation keeps at most about ten versions published. */
const signingKeyVersionsMax = 32;

const worker = new URL('./generate-key.ts', import.meta.url);
const daySeconds = 86_400;

/** Name of the built-in signing key. Its key pairs are generated when a role first uses it. */
export const defaultKeyName = 'default';
const builtInKey: OidcKey = {
  name: defaultKeyName,
  algorithm: 'RS256',
  allowedClientIds: ['*'],
  rotationSeconds: daySeconds,
  verificationSeconds: daySeconds,
  nextRotationMs: 0,
  versions: [],
};
/** Default settings of a newly created key. */
export const signingKeyDefaults: OidcKey = { ...builtInKey, allowedClientIds: [] };

const decode = memoizeParser((bytes) => oidcKeyCodec.decode(bytes));

export function findSigningKey(call: Pick<Call, 'state'>, name: string): OidcKey | undefined {
  const storageKey = oidcSigningKeyStorageKey(name);
  const key = readTimedRecord(call.state, storageKey, decode, ['nextRotationMs']);
  if (key === undefined) return name === defaultKeyName ? builtInKey : undefined;
  const rewoundMs = call.state.rewoundMs(storageKey);
  if (rewoundMs === 0) return key;
  const shift = (version: OidcKeyVersion) =>
    isActiveKeyVersion(version) ? version : shiftFieldsBack(version, ['expiresMs'], rewoundMs);
  return { ...key, versions: key.versions.map(shift) };
}

/** Reports whether `key` has a version that is not stored yet. */
export function hasNewKeyVersion(key: OidcKey, state: Call['state']): boolean {
  const stored = new Set(findSigningKey({ state }, key.name)?.versions.map(({ id }) => id));
  return key.versions.some(({ id }) => !stored.has(id));
}

/** Generates key pairs as needed, so that the signing key has both a current version and a next version. */
export async function ensureCurrentAndNextKeyVersions(call: Call, key: OidcKey): Promise<OidcKey> {
  const versions = [...key.versions];
  while (versions.filter(isActiveKeyVersion).length < 2) versions.push(await generateVersion(call, key.algorithm));
  return {
    ...key,
    versions,
    nextRotationMs: key.nextRotationMs === 0 ? call.now + key.rotationSeconds * 1000 : key.nextRotationMs,
  };
}

async function generateVersion(call: Call, algorithm: string): Promise<OidcKeyVersion> {
  const keyPair = await call.offload<Pick<OidcKeyVersion, 'jwk' | 'pkcs8'>>({
    module: worker,
    exportName: 'generateSigningKeyPair',
    argument: { algorithm },
  });
  return { ...keyPair, id: generateUuid(call.random), expiresMs: 0 };
}

/** Reports whether this is the current or next version of its key. */
export function isActiveKeyVersion({ expiresMs }: OidcKeyVersion): boolean {
  return expiresMs === 0;
}

/**
 * Rotates a signing key: retires the current version and activates the next one. If `all` is true, both versions are
 * retired and replaced. Retired versions can verify tokens for another `verificationSeconds`.
 */
export async function rotateKey(
  call: Call,
  key: OidcKey,
  { verificationSeconds, all }: { readonly verificationSeconds: number; readonly all: boolean },
): Promise<OidcKey> {
  const expiresMs = call.now + verificationSeconds * 1000;
  const signing = key.versions.find(isActiveKeyVersion);
  const versions = key.versions
    .filter((version) => isActiveKeyVersion(version) || version.expiresMs > call.now)
    .map((version) =>
      isActiveKeyVersion(version) && (all || version === signing)
        ? { ...version, pkcs8: Buffer.alloc(0), expiresMs }
        : version,
    );
  if (versions.length > signingKeyVersionsMax)
    throw new LockstepError(
      'failed-precondition',
      `key "${key.name}" was rotated ${signingKeyVersionsMax} times within its verification_ttl; try again later`,
    );
  return await ensureCurrentAndNextKeyVersions(call, { ...key, versions, nextRotationMs: 0 });
}

/** Rotates a key whose `rotation_period` has elapsed. */
export async function rotateKeyIfDue(call: Call, stateKey: string): Promise<Decision<IdentityFact>> {
  const key = findSigningKey(call, stateKey.slice(oidcKeyPrefix.length));
  if (key === undefined || key.nextRotationMs > call.now) return { reply: {} };
  const next = await rotateKey(call, key, { verificationSeconds: key.verificationSeconds, all: false });
  return { facts: [{ type: 'oidcKeyStored', ...next }], reply: {} };
}

export type PublishedKeyVersion = OidcKeyVersion & { readonly algorithm: string };

/** Returns the versions of the named keys that are currently valid for verification. */
export function listPublishedKeyVersions(call: Call, names: readonly string[]): readonly PublishedKeyVersion[] {
  return names.flatMap((name) => {
    const key = findSigningKey(call, name);
    const versions =
      key?.versions.filter((version) => isActiveKeyVersion(version) || version.expiresMs > call.now) ?? [];
    return versions.map((version) => ({ ...version, algorithm: JSON.parse(version.jwk).alg ?? key?.algorithm }));
  });
}

export const keyRotationTimer: TimerRule = {
  prefix: oidcKeyPrefix,
  rotationPath: 'oidc/key/',
  findDueMs: (state, name) => findSigningKey({ state }, name)?.nextRotationMs || undefined,
};
