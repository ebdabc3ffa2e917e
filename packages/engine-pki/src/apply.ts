import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { AppliedAt } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyAcme } from './acme/apply.ts';
import { applyCertificateIssued, applyRevocation, putCertificate } from './apply-certificates.ts';
import { applyTidy, scheduleTidy } from './apply-tidy.ts';
import type { CaFact, RootGenerated, SettingFact } from './facts.ts';
import * as key from './keys.ts';
import { crlExpirySecondsDefault } from './limits.ts';
import {
  caKeyCodec,
  autoTidyCodec,
  celRoleCodec,
  clusterAddressCodec,
  type CrlConfig,
  crlConfigCodec,
  expiryScanCodec,
  type Issuer,
  issuerCodec,
  type PkiFact,
  roleCodec,
  storedUrlsCodec,
} from './facts.generated.ts';

const textDecoder = new TextDecoder();
const textEncoder = new TextEncoder();

/** Applies one fact to a mount's state. The result is passed to the decision's reply. */
export function applyPki(state: WritableState, happened: PkiFact, at: AppliedAt): JsonObject | undefined {
  switch (happened.type) {
    case 'roleWritten':
      assert(happened.role !== undefined, 'the role must be present');
      state.put(key.roleKey(happened.name), roleCodec.encode(happened.role));
      return undefined;
    case 'roleDeleted':
      state.delete(key.roleKey(happened.name));
      return undefined;
    case 'celRoleWritten':
      assert(happened.role !== undefined, 'the CEL role must be present');
      state.put(key.celRoleKey(happened.name), celRoleCodec.encode(happened.role));
      return undefined;
    case 'celRoleDeleted':
      state.delete(key.celRoleKey(happened.name));
      return undefined;
    case 'certificateIssued':
      return applyCertificateIssued(state, happened);
    case 'certificateRevoked':
      return applyRevocation(state, happened, at);
    case 'crlRotated':
      return updateCrlConfig(state, at, {});
    case 'tidyAdvanced':
      return applyTidy(state, happened, at);
    case 'expiryScanChanged':
      state.put(key.expiryScanKey, expiryScanCodec.encode(happened));
      state.wake(key.expiryScanKey, happened.dueMs === 0 ? undefined : happened.dueMs);
      return undefined;
    case 'issuersConfigured':
    case 'urlsConfigured':
    case 'crlConfigured':
    case 'clusterConfigured':
    case 'autoTidyConfigured':
      return applySetting(state, happened, at);
    case 'acmeConfigured':
    case 'acmeBindingCreated':
    case 'acmeBindingDeleted':
    case 'acmeAccountChanged':
    case 'acmeOrderChanged':
    case 'acmeAuthorizationChanged':
    case 'acmeNonceConsumed':
    case 'acmeNoncesDeleted':
    case 'acmeOrderDeleted':
    case 'acmeAccountsDeleted':
      return applyAcme(state, happened, at);
    default:
      return applyCaFact(state, happened);
  }
}

function applyCaFact(state: WritableState, happened: CaFact): undefined {
  switch (happened.type) {
    case 'rootGenerated':
      return applyRoot(state, happened);
    case 'issuerAdded':
      incrementCaVersion(state);
      return putIssuer(state, happened.issuerId, happened.issuer);
    case 'issuerUpdated':
      return putIssuer(state, happened.issuerId, happened.issuer);
    case 'issuerDeleted':
      return deleteIssuer(state, happened.issuerId);
    case 'keyAdded':
      assert(happened.key !== undefined, 'the added key must be present');
      state.put(key.caKeyStateKey(happened.keyId), caKeyCodec.encode(happened.key));
      return incrementCaVersion(state);
    case 'keyRenamed': {
      const before = state.get(key.caKeyStateKey(happened.keyId));
      assert(before !== undefined, 'the renamed key must exist');
      const renamed = { ...caKeyCodec.decode(before), name: happened.name };
      state.put(key.caKeyStateKey(happened.keyId), caKeyCodec.encode(renamed));
      return undefined;
    }
    case 'keyDeleted':
      state.delete(key.caKeyStateKey(happened.keyId));
      clearDefault(state, key.defaultKeyIdKey, happened.keyId);
      return incrementCaVersion(state);
    case 'defaultIssuerSet':
      state.put(key.defaultIssuerKey, textEncoder.encode(happened.issuerId));
      return undefined;
    case 'defaultKeySet':
      state.put(key.defaultKeyIdKey, textEncoder.encode(happened.keyId));
      return undefined;
    default:
      happened satisfies never;
      return undefined;
  }
}

function incrementCaVersion(state: WritableState): undefined {
  state.put(key.caVersionKey, encodeCounter(readCounter(state.get(key.caVersionKey)) + 1));
  return undefined;
}

function applyRoot(state: WritableState, happened: RootGenerated): undefined {
  const { issuerId, issuer, serial, notAfterSeconds } = happened;
  assert(issuer !== undefined && happened.key !== undefined, 'a generated root must have an issuer and a key');
  state.put(key.issuerKey(issuerId), issuerCodec.encode(issuer));
  state.put(key.caKeyStateKey(issuer.keyId), caKeyCodec.encode(happened.key));
  if (issuer.name !== '') state.put(key.issuerNameKey(issuer.name), textEncoder.encode(issuerId));
  if (state.get(key.defaultIssuerKey) === undefined) state.put(key.defaultIssuerKey, textEncoder.encode(issuerId));
  putCertificate(state, serial, {
    certificate: issuer.certificate,
    issuerId,
    notAfterSeconds,
    revokedAtMs: undefined,
    revocation: 0,
    role: '',
    names: [],
  });
  return undefined;
}

function putIssuer(state: WritableState, issuerId: string, issuer: Issuer | undefined): undefined {
  assert(issuer !== undefined, 'the issuer must be present');
  const before = state.get(key.issuerKey(issuerId));
  const oldName = before === undefined ? '' : issuerCodec.decode(before).name;
  if (oldName !== '' && oldName !== issuer.name) state.delete(key.issuerNameKey(oldName));
  if (issuer.name !== '') state.put(key.issuerNameKey(issuer.name), textEncoder.encode(issuerId));
  state.put(key.issuerKey(issuerId), issuerCodec.encode(issuer));
  return undefined;
}

function deleteIssuer(state: WritableState, issuerId: string): undefined {
  const before = state.get(key.issuerKey(issuerId));
  const name = before === undefined ? '' : issuerCodec.decode(before).name;
  if (name !== '') state.delete(key.issuerNameKey(name));
  state.delete(key.issuerKey(issuerId));
  clearDefault(state, key.defaultIssuerKey, issuerId);
  return incrementCaVersion(state);
}

/** Clears the default issuer or key if it refers to the deleted ID. */
function clearDefault(state: WritableState, defaultKey: string, id: string): void {
  const chosen = state.get(defaultKey);
  if (chosen !== undefined && decodeId(chosen) === id) state.delete(defaultKey);
}

function applySetting(state: WritableState, happened: SettingFact, at: AppliedAt): undefined {
  switch (happened.type) {
    case 'issuersConfigured':
      if (happened.followsLatest) state.put(key.followsLatestIssuerKey, emptyValue);
      else state.delete(key.followsLatestIssuerKey);
      return undefined;
    case 'urlsConfigured':
      assert(happened.urls !== undefined, 'the URLs must be present');
      state.put(key.urlsKey, storedUrlsCodec.encode(happened.urls));
      return undefined;
    case 'crlConfigured':
      return updateCrlConfig(state, at, happened);
    case 'clusterConfigured':
      assert(happened.address !== undefined, 'the cluster address must be present');
      state.put(key.clusterKey, clusterAddressCodec.encode(happened.address));
      return undefined;
    case 'autoTidyConfigured':
      assert(happened.settings !== undefined, 'the auto-tidy settings must be present');
      state.put(key.autoTidyKey, autoTidyCodec.encode(happened.settings));
      return scheduleTidy(state, at);
    default:
      happened satisfies never;
      return undefined;
  }
}

function updateCrlConfig(
  state: WritableState,
  at: AppliedAt,
  changes: Partial<Pick<CrlConfig, 'expirySeconds' | 'settings'>>,
): undefined {
  const before = decodeCrlConfig(state.get(key.crlConfigKey));
  const after = {
    expirySeconds: changes.expirySeconds ?? before.expirySeconds,
    generation: before.generation + 1,
    changedAtMs: at.timeMs,
    settings: changes.settings ?? before.settings,
  };
  state.put(key.crlConfigKey, crlConfigCodec.encode(after));
  return undefined;
}

export function decodeCrlConfig(value: Uint8Array | undefined): CrlConfig {
  if (value !== undefined) return crlConfigCodec.decode(value);
  return { expirySeconds: crlExpirySecondsDefault, generation: 0, changedAtMs: 0, settings: undefined };
}

/** Decodes the ID stored as the value of an index entry. */
export const decodeId = (value: Uint8Array): string => textDecoder.decode(value);
