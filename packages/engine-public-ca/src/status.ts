// Describes the state of certificates, without their keys.
import { readCounter } from '@lockstep/contract/counter';
import type { Call, Reply } from '@lockstep/contract/engine';
import { withRotationDelay } from '@lockstep/contract/scheduled-job';
import type { Certificate, Version } from './facts.generated.ts';
import { certificatePrefix, overdueCountKey, overduePrefix, revocationPrefix } from './keys.ts';
import { findCertificate, getDueMs, readRevocationList, readVersionList } from './records.ts';

/** Maximum certificates that `overdue` describes. */
const overdueListedMax = 100;

export function readStatus(call: Call, certificate: Certificate): Reply {
  const { name } = certificate;
  const { versions } = readVersionList(call.state, name);
  const latest = versions.at(-1);
  const unrevoked = [
    ...readRevocationList(call.state, name).revocations.flatMap(({ version }) => version ?? []),
    ...versions.filter((one) => one.isCompromised && !one.isRevocationScheduled),
  ];
  const data = {
    names: certificate.names,
    key_type: certificate.keyType,
    state: getState(call, certificate, latest),
    version: latest?.version ?? 0,
    serial_number: latest === undefined ? '' : formatSerial(latest),
    expires: formatTime(latest?.notAfterMs ?? 0),
    renews: formatTime(getDueMs(certificate)),
    waiting_for: certificate.waitingFor,
    last_error: certificate.lastError,
    next_step: formatTime(certificate.nextStepMs),
    pending_revocations: unrevoked.map(formatSerial),
  };
  const cause = call.cluster.findTimerDelay(revocationPrefix + name);
  const warnings = cause === undefined ? [] : [`a revocation is delayed: ${cause}`];
  return withRotationDelay(call.cluster, certificatePrefix + name, { data, warnings });
}

export async function readOverdue(call: Call): Promise<Reply> {
  const keys = await call.state.keys({ prefix: overduePrefix, limit: overdueListedMax });
  const certificates = keys.flatMap((key) => {
    const certificate = findCertificate(call.state, key.slice(overduePrefix.length));
    if (certificate === undefined) return [];
    return {
      name: certificate.name,
      due_time: formatTime(getDueMs(certificate)),
      expires: formatTime(readVersionList(call.state, certificate.name).versions.at(-1)?.notAfterMs ?? 0),
      cause: describeDelay(certificate) ?? 'the leader has not completed it yet',
    };
  });
  return { data: { certificates, total: readCounter(call.state.get(overdueCountKey)) } };
}

/** Returns why a certificate has no new version yet, or undefined if no step has recorded a reason. */
export function describeDelay({ waitingFor, lastError }: Certificate): string | undefined {
  return [waitingFor && `it waits for ${waitingFor}`, lastError].filter(Boolean).join('; ') || undefined;
}

function getState({ now }: Call, certificate: Certificate, latest: Version | undefined): string {
  if (latest === undefined) return 'ordering';
  if (latest.notAfterMs <= now) return 'expired';
  return getDueMs(certificate) <= now ? 'renewing' : 'valid';
}

/** Formats a time in RFC 3339, without a fraction. Returns an empty string for 0 and for infinity. */
export function formatTime(timeMs: number): string {
  return timeMs === 0 || timeMs === Infinity ? '' : new Date(timeMs).toISOString().replace(/\.\d+/, '');
}

export const formatSerial = ({ serial }: Version): string => serial.replaceAll(/..(?!$)/g, '$&:');
