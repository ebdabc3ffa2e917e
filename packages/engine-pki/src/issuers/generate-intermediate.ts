import type { Call, Decision } from '@lockstep/contract/engine';
import type { FieldSpec } from '@lockstep/contract/fields';
import { authorityConstraints, subjectAltName } from '@lockstep/x509/extensions';
import { nameCount } from '@lockstep/x509/general-names';
import { pem } from '@lockstep/x509/pem';
import { signatureAlgorithm } from '@lockstep/x509/sign-der';
import { writeCsr } from '@lockstep/x509/write-csr';
import type { PkiFact } from '../facts.generated.ts';
import { issuersMax } from '../limits.ts';
import { allAuthorities, refuseMoreThan } from './all-authorities.ts';
import { authorityNames, urlWarnings, replyWith } from './authority-certificate.ts';
import { type IntermediateValues, intermediateFields, refuseSignature } from './authority-fields.ts';
import { chooseKey, toldKey } from './authority-key.ts';

/**
 * Generates a CSR (PKCS #10) for an intermediate CA and stores its key. After the parent CA signs the CSR,
 * `intermediate/set-signed` imports the certificate.
 */
export async function generateIntermediate(call: Call, values: IntermediateValues): Promise<Decision<PkiFact>> {
  refuseSignature(values);
  const { subject, names } = authorityNames(values);
  const authorities = await allAuthorities(call.state);
  refuseMoreThan(issuersMax - 1, authorities);
  const key = await chooseKey(call, values);
  const { alternatives } = names;
  const extensions = [
    ...(nameCount(alternatives) === 0 ? [] : [subjectAltName(alternatives, { isSubjectEmpty: false })]),
    ...(values.add_basic_constraints ? [authorityConstraints(undefined)] : []),
  ];
  const algorithm = signatureAlgorithm(key.signing.record, { bits: values.signature_bits, isPss: values.use_pss });
  const der = writeCsr({ subject, publicKey: key.publicKey, extensions }, key.signing, algorithm);
  const csr = values.format === 'der' ? der.toString('base64') : pem('CERTIFICATE REQUEST', der);
  const told = key.told === undefined ? undefined : toldKey(key.told, values);
  return {
    isSecret: told !== undefined,
    facts: key.facts,
    expects: [...(key.facts.length === 0 ? [] : [authorities.unchanged]), ...key.expects],
    reply: replyWith(
      {
        csr: values.format === 'pem_bundle' && told !== undefined ? `${told}\n${csr}` : csr,
        key_id: key.id,
        ...(told === undefined ? {} : { private_key: told, private_key_type: key.publicKey.type }),
      },
      urlWarnings(call),
    ),
  };
}

type CrossSignValues = Omit<IntermediateValues, 'exported'>;
const { exported: _, ...withoutKind } = intermediateFields;
export const crossSignFields: { readonly [K in keyof CrossSignValues]: FieldSpec<CrossSignValues[K]> } = withoutKind;

/** Generates a CSR for an existing key, so that another CA can cross-sign it. */
export async function crossSign(call: Call, values: CrossSignValues): Promise<Decision<PkiFact>> {
  return await generateIntermediate(call, { ...values, exported: 'existing' });
}
