// The roots that verifiers of a mount's certificates should trust.
import { hash } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { FieldValues } from '@lockstep/contract/fields';
import { type bundleReportFields, writeBundleReport } from '@lockstep/x509/bundle-reports';
import { toSequence } from '@lockstep/x509/ca-time';
import { buildPemReply, emptyCertificateReply } from '../certificates/read-certificates.ts';
import { replyIfModified, readLastChangeMs } from '../conditional-read.ts';
import type { PkiFact } from '../facts.generated.ts';
import { loadIssuers } from '../issuers/issuer-chains.ts';
import { listTrustAnchors, type TrustOrigin } from '../issuers/trust-anchors.ts';
import { readRotationState, isMisdatedIssuer } from './records.ts';

export async function readTrustBundle(call: Call): Promise<Decision<PkiFact>> {
  const { certificates, origins, sequence } = await buildTrustBundle(call);
  return {
    reply: { data: { certificates, origins, sequence, tainted_fingerprints: await listTaintedFingerprints(call) } },
  };
}

/**
 * Returns the SHA-256 fingerprints of the issuers whose certificates should be renewed now: revoked ones, and tainted
 * ones that have a replacement.
 */
async function listTaintedFingerprints(call: Call): Promise<readonly string[]> {
  const { taints } = readRotationState(call.state);
  const replaced = new Set(taints.filter(({ stage }) => stage === 'replaced').map(({ issuerId }) => issuerId));
  return (await loadIssuers(call.state))
    .filter(({ id, issuer }) => replaced.has(id) || issuer.record.revokedAtMs !== undefined)
    .map(({ issuer }) => hash('sha256', issuer.record.certificate));
}

export async function readTrustBundlePem(call: Call): Promise<Decision<PkiFact>> {
  const { certificates, modifiedMs } = await buildTrustBundle(call);
  if (certificates.length === 0) return { reply: emptyCertificateReply };
  return replyIfModified(call, modifiedMs, () => buildPemReply(`${certificates.join('\n')}\n`));
}

export async function reportTrustBundle(
  call: Call,
  values: FieldValues<typeof bundleReportFields>,
): Promise<Decision<PkiFact>> {
  return writeBundleReport(call, values, (await buildTrustBundle(call)).sequence);
}

/**
 * Returns the mount's anchors that are not expired, misdated or revoked, oldest first. The sequence number is the log
 * time of the last possible change in milliseconds, so it also increases if a restore brings back an older bundle.
 */
async function buildTrustBundle(call: Call): Promise<{
  readonly certificates: readonly string[];
  readonly origins: { readonly [issuerId: string]: TrustOrigin };
  readonly modifiedMs: number;
  readonly sequence: number;
}> {
  const roots = (await listTrustAnchors(await loadIssuers(call.state)))
    .filter((entry) => entry.issuer.record.revokedAtMs === undefined && !isMisdatedIssuer(call, entry))
    .map(({ id, origin, issuer }) => ({ id, origin, ...issuer }))
    .toSorted((a, b) => a.certificate.notBeforeMs - b.certificate.notBeforeMs);
  const valid = roots.filter(({ certificate }) => certificate.notAfterMs > call.now);
  // A misdated root enters the bundle when it becomes valid.
  const dates = roots.flatMap(({ certificate }) => [certificate.notBeforeMs, certificate.notAfterMs]);
  const modifiedMs = Math.max(readLastChangeMs(call), ...dates.filter((ms) => ms <= call.now));
  return {
    certificates: valid.map(({ pem }) => pem),
    origins: Object.fromEntries(valid.map(({ id, origin }) => [id, origin])),
    modifiedMs,
    sequence: toSequence(call, modifiedMs),
  };
}
