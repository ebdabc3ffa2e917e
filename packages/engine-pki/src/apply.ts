import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { applyAcmeFact } from './acme/apply.ts';
import { applyCertificateIssued, applyRevocation, removeCertificate } from './apply-certificates.ts';
import { applyCrlSigningFact, deleteSignedCrls, noteCrlChange, noteExternalKey } from './external-keys/apply.ts';
import type { CaFact, PkiSettingsFact, RoleFact, TidyFact } from './facts.ts';
import * as key from './keys.ts';
import { crlExpirySecondsDefault } from './limits.ts';
import { applyRotationFact, wakeRotation } from './rotation/apply.ts';
import {
  caKeyCodec,
  autoTidyCodec,
  celRoleCodec,
  clusterAddressCodec,
  type CrlConfig,
  crlConfigCodec,
  type ExpiryScan,
  expiryScanCodec,
  type HolderRevocation,
  holderRevocationCodec,
  type Issuer,
  issuerCodec,
  type PkiFact,
  roleCodec,
  storedUrlsCodec,
  tidyRunCodec,
} from './facts.generated.ts';

const textDecoder = new TextDecoder();
const textEncoder = new TextEncoder();

/** Applies one committed change to a PKI mount's state. Returns any data needed to build the client's response. */
export function applyPkiFact(state: WritableState, fact: PkiFact, at: FactApplyContext): JsonObject | undefined {
  switch (fact.type) {
    case 'roleWritten':
    case 'roleDeleted':
    case 'celRoleWritten':
    case 'celRoleDeleted':
      return applyRoleFact(state, fact);
    case 'certificateIssued':
      return applyCertificateIssued(state, fact);
    case 'certificateRevoked':
      noteCrlChange(state, at);
      return applyRevocation(state, fact, at);
    case 'revocationImported':
      noteCrlChange(state, at);
      return applyRevocation(state, { ...fact, certificate: undefined }, { timeMs: fact.revokedAtMs });
    case 'crlSigned':
    case 'crlSigningAdvanced':
      return applyCrlSigningFact(state, fact, at);
    case 'crlRotated':
      noteCrlChange(state, at);
      return updateCrlConfig(state, at, {});
    case 'certificateRetained':
    case 'certificateDeleted':
    case 'tidyAdvanced':
      return applyTidy(state, fact, at);
    case 'expiryScanChanged':
      return applyExpiryScan(state, fact);
    case 'holderRevocationAdvanced':
      return applyHolderRevocation(state, fact, at);
    case 'issuersConfigured':
    case 'urlsConfigured':
    case 'crlConfigured':
    case 'clusterConfigured':
    case 'autoTidyConfigured':
      return applySetting(state, fact, at);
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
      return applyAcmeFact(state, fact, at);
    case 'bundleReported':
    case 'rotationConfigured':
    case 'rotationAdvanced':
      return applyRotationFact(state, fact);
    case 'delegationWritten':
    case 'delegationDeleted':
    case 'childCertified':
      noteCrlChange(state, at);
      return applyRotationFact(state, fact);
    default:
      // The remaining facts change an issuer or a key.
      wakeRotation(state, at);
      noteCrlChange(state, at);
      return applyCaFact(state, fact);
  }
}

function applyExpiryScan(state: WritableState, scan: ExpiryScan): undefined {
  state.put(key.expiryScanStorageKey, expiryScanCodec.encode(scan));
  state.wake(key.expiryScanStorageKey, scan.dueMs === 0 ? undefined : scan.dueMs);
  return undefined;
}

function applyHolderRevocation(state: WritableState, job: HolderRevocation, at: FactApplyContext): undefined {
  const jobKey = key.holderRevocationPrefix + job.id;
  if (job.cursor === '') state.delete(jobKey);
  else state.put(jobKey, holderRevocationCodec.encode({ ...job, startIndex: job.startIndex || at.index }));
  state.wake(jobKey, job.cursor === '' ? undefined : at.timeMs);
  return undefined;
}

function applyRoleFact(state: WritableState, fact: RoleFact): undefined {
  switch (fact.type) {
    case 'roleWritten':
      assert(fact.role !== undefined, 'the role must be present');
      state.put(key.roleKey(fact.name), roleCodec.encode(fact.role));
      return undefined;
    case 'roleDeleted':
      state.delete(key.roleKey(fact.name));
      return undefined;
    case 'celRoleWritten':
      assert(fact.role !== undefined, 'the CEL role must be present');
      state.put(key.celRoleKey(fact.name), celRoleCodec.encode(fact.role));
      return undefined;
    case 'celRoleDeleted':
      state.delete(key.celRoleKey(fact.name));
      return undefined;
    default:
      fact satisfies never;
      return undefined;
  }
}

function applyCaFact(state: WritableState, fact: CaFact): undefined {
  switch (fact.type) {
    case 'issuerAdded':
      incrementCaVersion(state);
      return putIssuer(state, fact.issuerId, fact.issuer);
    case 'issuerUpdated':
      return putIssuer(state, fact.issuerId, fact.issuer);
    case 'issuerDeleted':
      return deleteIssuer(state, fact.issuerId);
    case 'keyAdded':
      assert(fact.key !== undefined, 'the added key must be present');
      state.put(key.caKeyStorageKey(fact.keyId), caKeyCodec.encode(fact.key));
      if (fact.key.external !== undefined) noteExternalKey(state, fact.key.external);
      return incrementCaVersion(state);
    case 'keyRenamed': {
      const before = state.get(key.caKeyStorageKey(fact.keyId));
      assert(before !== undefined, 'the renamed key must exist');
      const renamed = { ...caKeyCodec.decode(before), name: fact.name };
      state.put(key.caKeyStorageKey(fact.keyId), caKeyCodec.encode(renamed));
      return undefined;
    }
    case 'keyDeleted':
      state.delete(key.caKeyStorageKey(fact.keyId));
      clearDefault(state, key.defaultKeyIdStorageKey, fact.keyId);
      return incrementCaVersion(state);
    case 'defaultIssuerSet':
      state.put(key.defaultIssuerStorageKey, textEncoder.encode(fact.issuerId));
      return undefined;
    case 'defaultKeySet':
      state.put(key.defaultKeyIdStorageKey, textEncoder.encode(fact.keyId));
      return undefined;
    default:
      fact satisfies never;
      return undefined;
  }
}

function incrementCaVersion(state: WritableState): undefined {
  const version = readCounter(state.get(key.caChangeCounterStorageKey));
  state.put(key.caChangeCounterStorageKey, encodeCounter(version + 1));
  return undefined;
}

function putIssuer(state: WritableState, issuerId: string, issuer: Issuer | undefined): undefined {
  assert(issuer !== undefined, 'the issuer must be present');
  const before = state.get(key.issuerStorageKey(issuerId));
  const oldName = before === undefined ? '' : issuerCodec.decode(before).name;
  if (oldName !== '' && oldName !== issuer.name) state.delete(key.issuerNameIndexKey(oldName));
  if (issuer.name !== '') state.put(key.issuerNameIndexKey(issuer.name), textEncoder.encode(issuerId));
  state.put(key.issuerStorageKey(issuerId), issuerCodec.encode(issuer));
  return undefined;
}

function deleteIssuer(state: WritableState, issuerId: string): undefined {
  const before = state.get(key.issuerStorageKey(issuerId));
  const name = before === undefined ? '' : issuerCodec.decode(before).name;
  if (name !== '') state.delete(key.issuerNameIndexKey(name));
  state.delete(key.issuerStorageKey(issuerId));
  deleteSignedCrls(state, issuerId);
  clearDefault(state, key.defaultIssuerStorageKey, issuerId);
  return incrementCaVersion(state);
}

/** Clears the default issuer or key if it refers to the deleted ID. */
function clearDefault(state: WritableState, defaultKey: string, id: string): void {
  const chosen = state.get(defaultKey);
  if (chosen !== undefined && decodeStoredId(chosen) === id) state.delete(defaultKey);
}

function applySetting(state: WritableState, fact: PkiSettingsFact, at: FactApplyContext): undefined {
  noteCrlChange(state, at);
  switch (fact.type) {
    case 'issuersConfigured':
      if (fact.followsLatest) state.put(key.defaultFollowsLatestIssuerStorageKey, emptyValue);
      else state.delete(key.defaultFollowsLatestIssuerStorageKey);
      return undefined;
    case 'urlsConfigured':
      assert(fact.urls !== undefined, 'the URLs must be present');
      state.put(key.urlsConfigKey, storedUrlsCodec.encode(fact.urls));
      return undefined;
    case 'crlConfigured':
      return updateCrlConfig(state, at, fact);
    case 'clusterConfigured':
      assert(fact.address !== undefined, 'the cluster address must be present');
      state.put(key.clusterConfigKey, clusterAddressCodec.encode(fact.address));
      return undefined;
    case 'autoTidyConfigured':
      assert(fact.settings !== undefined, 'the auto-tidy settings must be present');
      state.put(key.autoTidyKey, autoTidyCodec.encode(fact.settings));
      return scheduleTidy(state, at);
    default:
      fact satisfies never;
      return undefined;
  }
}

function updateCrlConfig(
  state: WritableState,
  at: FactApplyContext,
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
export const decodeStoredId = (value: Uint8Array): string => textDecoder.decode(value);

function applyTidy(state: WritableState, fact: TidyFact, at: FactApplyContext): undefined {
  if (fact.type === 'certificateRetained') {
    state.wake(key.certificateStorageKey(fact.serial), fact.untilMs);
    return undefined;
  }
  if (fact.type === 'certificateDeleted') {
    removeCertificate(state, fact.serial);
    return undefined;
  }
  const { run, serials } = fact;
  assert(run !== undefined, 'the tidy run must be present');
  for (const serial of serials) removeCertificate(state, serial);
  state.put(key.tidyStatusKey, tidyRunCodec.encode(run));
  if (run.state !== 'running') return scheduleTidy(state, at);
  state.wake(key.tidyStatusKey, at.timeMs + (run.options?.pauseSeconds ?? 0) * 1000);
  return undefined;
}

/** Schedules the next automatic tidy one interval from now. Does nothing while a tidy is running. */
function scheduleTidy(state: WritableState, at: FactApplyContext): undefined {
  const last = state.get(key.tidyStatusKey);
  if (last !== undefined && tidyRunCodec.decode(last).state === 'running') return undefined;
  const stored = state.get(key.autoTidyKey);
  const settings = stored === undefined ? undefined : autoTidyCodec.decode(stored);
  const dueMs = settings?.isEnabled === true ? at.timeMs + settings.intervalSeconds * 1000 : undefined;
  state.wake(key.tidyStatusKey, dueMs);
  return undefined;
}
