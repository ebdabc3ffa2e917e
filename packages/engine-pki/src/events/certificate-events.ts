import type { Call, Decision } from '@lockstep/contract/engine';
import type { Happening } from '@lockstep/contract/happening';
import type { ReadableState } from '@lockstep/contract/state';
import { colonSerial } from '@lockstep/x509/serials';
import { isoTime } from '../iso-time.ts';
import { certificateKey } from '../keys.ts';
import { type Certificate, certificateCodec, type PkiFact } from '../facts.generated.ts';

/** Adds a `pki/revoke` event for each certificate that the handler revokes, unless it is revoked already. */
export function reportingRevocations<Asked>(
  handle: (call: Call, asked: Asked) => Decision<PkiFact> | Promise<Decision<PkiFact>>,
): (call: Call, asked: Asked) => Promise<Decision<PkiFact>> {
  return async (call, asked) => {
    const decision = await handle(call, asked);
    const events = revokedEvents(call.state, decision.facts ?? []);
    return events.length === 0 ? decision : { ...decision, events: [...(decision.events ?? []), ...events] };
  };
}

function revokedEvents(state: ReadableState, facts: readonly PkiFact[]): readonly Happening[] {
  return facts.flatMap((fact) => {
    if (fact.type !== 'certificateRevoked') return [];
    const stored = storedCertificate(state, fact.serial);
    if (stored?.revokedAtMs !== undefined) return [];
    return [eventOf('pki/revoke', fact.serial, stored ?? { ...fact, role: '', names: [] })];
  });
}

/** Returns a `pki/certificate-expiring` event, or none if the certificate is revoked or deleted. */
export function expiringEvents(state: ReadableState, serial: string): readonly Happening[] {
  const stored = storedCertificate(state, serial);
  if (stored === undefined || stored.revokedAtMs !== undefined) return [];
  const event = eventOf('pki/certificate-expiring', serial, stored);
  return [{ ...event, metadata: { ...event.metadata, modified: 'false' } }];
}

function storedCertificate(state: ReadableState, serial: string): Certificate | undefined {
  const stored = state.get(certificateKey(serial));
  return stored === undefined ? undefined : certificateCodec.decode(stored);
}

function eventOf(
  type: string,
  serial: string,
  { issuerId, notAfterSeconds, role, names }: Pick<Certificate, 'issuerId' | 'notAfterSeconds' | 'role' | 'names'>,
): Happening {
  const metadata = {
    serial_number: colonSerial(serial),
    issuer_id: issuerId,
    not_after: isoTime(notAfterSeconds * 1000),
    role,
    name: names[0] ?? '',
  };
  return { type, path: `cert/${metadata.serial_number}`, metadata };
}
