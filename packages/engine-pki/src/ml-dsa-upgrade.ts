import type { Call, Decision } from '@lockstep/contract/engine';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import type { PkiFact } from './facts.generated.ts';

/** The fact version from which every node can read ML-DSA keys and their certificates. */
const mlDsaFactVersion = 14;

/**
 * Refuses a decision that would store an ML-DSA key, its certificate or a role for such keys while an older node may
 * still read the mount. A timer needs no such check, because it only continues with the keys that the mount has.
 */
export function withMlDsaUpgradeCheck<Values>(
  handle: (call: Call, values: Values) => Decision<PkiFact> | Promise<Decision<PkiFact>>,
): typeof handle {
  const check = async (call: Call, values: Values): Promise<Decision<PkiFact>> => {
    const decision = await handle(call, values);
    if (decision.facts?.some((fact) => findKeyType(fact) === 'mldsa'))
      requireFactVersion(call, mlDsaFactVersion, 'an ML-DSA key');
    return decision;
  };
  return (call, values) => (call.factVersion < mlDsaFactVersion ? check(call, values) : handle(call, values));
}

function findKeyType(fact: PkiFact): string | undefined {
  if (fact.type === 'keyAdded') return fact.key?.type;
  if (fact.type === 'roleWritten') return fact.role?.key_type;
  const record = fact.type === 'issuerAdded' ? fact.issuer : fact;
  const certificate = record !== undefined && 'certificate' in record ? record.certificate : undefined;
  // An imported revocation has no certificate.
  return certificate?.length ? parseCertificate(certificate, 'certificate').publicKey.type : undefined;
}
