// The roots that verifiers of a mount's certificates should trust.
import { hash } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { FieldValues } from '@lockstep/contract/fields';
import { type bundleReportFields, writeBundleReport } from '@lockstep/x509/bundle-reports';
import { decodeCrlConfig } from '../apply.ts';
import { buildPemReply, emptyCertificateReply } from '../certificates/read-certificates.ts';
import { replyIfModified } from '../conditional-read.ts';
import type { PkiFact } from '../facts.generated.ts';
import { loadIssuers } from '../issuers/issuer-chains.ts';
import { listTrustAnchors, type TrustOrigin } from '../issuers/trust-anchors.ts';
import { crlConfigKey } from '../keys.ts';
import { readRotationState } from './records.ts';

export async function readTrustBundle(call: Call): Promise<Decision<PkiFact>> {
  const bundle = await buildTrustBundle(call);
  return { reply: { data: { ...bundle, tainted_fingerprints: await listTaintedFingerprints(call) } } };
}

/**
 * Returns the SHA-256 fingerprints of the issuers whose certificates should be renewed now: revoked ones, and tainted ones
 * that have a replacement.
 */
async function listTaintedFingerprints(call: Call): Promise<readonly string[]> {
  const { taints } = readRotationState(call.state);
  const replaced = new Set(taints.filter(({ stage }) => stage === 'replaced').map(({ issuerId }) => issuerId));
  return (await loadIssuers(call.state))
    .filter(({ id, issuer }) => replaced.has(id) || issuer.record.revokedAtMs !== undefined)
    .map(({ issuer }) => hash('sha256', issuer.record.certificate));
}

export async function readTrustBundlePem(call: Call): Promise<Decision<PkiFact>> {
  const { certificates, sequence } = await buildTrustBundle(call);
  if (certificates.length === 0) return { reply: emptyCertificateReply };
  return replyIfModified(call, sequence, () => buildPemReply(`${certificates.join('\n')}\n`));
}

export async function reportTrustBundle(
  call: Call,
  values: FieldValues<typeof bundleReportFields>,
): Promise<Decision<PkiFact>> {
  return writeBundleReport(call, values, (await buildTrustBundle(call)).sequence);
}

/**
 * Returns the mount's anchors that are neither expired nor revoked, oldest first. The sequence number is the time of the
 * last possible change in milliseconds, so it also increases if a restore brings back an older bundle.
 */
async function buildTrustBundle(call: Call): Promise<{
  readonly certificates: readonly string[];
  readonly origins: { readonly [issuerId: string]: TrustOrigin };
  readonly sequence: number;
}> {
  const roots = (await listTrustAnchors(await loadIssuers(call.state)))
    .filter(({ issuer }) => issuer.record.revokedAtMs === undefined)
    .map(({ id, origin, issuer }) => ({ id, origin, ...issuer }))
    .toSorted((a, b) => a.certificate.notBeforeMs - b.certificate.notBeforeMs);
  const valid = roots.filter(({ certificate }) => certificate.notAfterMs > call.now);
  // Every change of the issuers rotates the CRLs.
  const { changedAtMs } = decodeCrlConfig(call.state.get(crlConfigKey));
  const expiries = roots.map(({ certificate }) => certificate.notAfterMs).filter((ms) => ms <= call.now);
  return {
    certificates: valid.map(({ pem }) => pem),
    origins: Object.fromEntries(valid.map(({ id, origin }) => [id, origin])),
    sequence: Math.max(changedAtMs, call.cluster.rollback().timeMs, ...expiries),
  };
}
