import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { certificateOwnerStorageKey } from './acme/keys.ts';
import type { CertificateIssued, CertificateRevoked } from './facts.ts';
import { formatIsoTime } from './iso-time.ts';
import * as key from './keys.ts';
import { type Certificate, certificateCodec } from './facts.generated.ts';

export function applyCertificateIssued(state: WritableState, fact: CertificateIssued): JsonObject {
  const { serial, issuerId, notAfterSeconds, role, names } = fact;
  // A role's certificate has a random serial, whose index keys exist only with its record. An import has no role.
  const isNew = role !== '-' && state.get(key.certificateStorageKey(serial)) === undefined;
  const putIndexKey = isNew ? state.putNew : state.put;
  putCertificate(state, serial, { ...fact, revokedAtMs: undefined, revocation: 0 });
  // Return the serial number, so that a retry with the same idempotency key can revoke this certificate.
  const result = { issued: serial };
  if (role === '') return result;
  putIndexKey(key.certificateIndexKey(issuerId, role, { notAfterSeconds, serial }), emptyValue);
  for (const name of names) putIndexKey(key.nameIndexKey(name, serial), emptyValue);
  adjustCounter(state, key.expiringCountStorageKey(notAfterSeconds), 1);
  return result;
}

/** Stores a certificate. One without a role is also added to a separate expiry index. */
function putCertificate(state: WritableState, serial: string, certificate: Certificate): void {
  state.put(key.certificateStorageKey(serial), certificateCodec.encode(certificate));
  if (certificate.role === '') state.put(key.rolelessExpiryIndexKey(certificate.notAfterSeconds, serial), emptyValue);
}

/** Marks a certificate as revoked. If it already is, changes nothing and returns the original revocation time. */
export function applyRevocation(
  state: WritableState,
  fact: Omit<CertificateRevoked, 'type'>,
  at: { readonly timeMs: number },
): JsonObject {
  const { serial, issuerId, notAfterSeconds } = fact;
  const before = state.get(key.certificateStorageKey(serial));
  const existing = before === undefined ? undefined : certificateCodec.decode(before);
  if (existing?.revokedAtMs !== undefined) return buildRevocationResult(existing.revokedAtMs);
  const ordinal = readCounter(state.get(key.revocationCountKey(issuerId))) + 1;
  state.put(key.revocationCountKey(issuerId), encodeCounter(ordinal));
  const revokedAtSeconds = Math.floor(at.timeMs / 1000);
  state.put(key.revocationIndexKey({ issuerId, ordinal, serial, revokedAtSeconds, notAfterSeconds }), emptyValue);
  putCertificate(state, serial, {
    certificate: existing?.certificate ?? fact.certificate ?? emptyValue,
    issuerId,
    notAfterSeconds,
    revokedAtMs: at.timeMs,
    revocation: ordinal,
    role: existing?.role ?? '',
    names: existing?.names ?? [],
    links: existing?.links ?? [],
  });
  return buildRevocationResult(at.timeMs);
}

/** Builds Vault's `revoke` response, which is also returned to retries with the same idempotency key. */
function buildRevocationResult(ms: number): JsonObject {
  return { revocation_time: Math.floor(ms / 1000), revocation_time_rfc3339: formatIsoTime(ms), state: 'revoked' };
}

/** Deletes a certificate and its index entries. Returns the deleted record, or undefined if there was none. */
export function removeCertificate(state: WritableState, serial: string): Certificate | undefined {
  const stored = state.get(key.certificateStorageKey(serial));
  if (stored === undefined) return undefined;
  const certificate = certificateCodec.decode(stored);
  const { issuerId, notAfterSeconds, role, names, revokedAtMs, revocation: ordinal } = certificate;
  state.delete(key.certificateStorageKey(serial));
  state.delete(certificateOwnerStorageKey(serial));
  if (revokedAtMs !== undefined) {
    const revokedAtSeconds = Math.floor(revokedAtMs / 1000);
    state.delete(key.revocationIndexKey({ issuerId, ordinal, serial, revokedAtSeconds, notAfterSeconds }));
  }
  if (role === '') {
    state.delete(key.rolelessExpiryIndexKey(notAfterSeconds, serial));
    return certificate;
  }
  state.delete(key.certificateIndexKey(issuerId, role, { notAfterSeconds, serial }));
  for (const name of names) state.delete(key.nameIndexKey(name, serial));
  adjustCounter(state, key.expiringCountStorageKey(notAfterSeconds), -1);
  return certificate;
}

function adjustCounter(state: WritableState, counter: string, change: number): void {
  const after = readCounter(state.get(counter)) + change;
  if (after === 0) state.delete(counter);
  else state.put(counter, encodeCounter(after));
}
