// A role's `policy_identifiers`. Each element is an OID, or a JSON object with `oid` and optional `cps` and `notice`.
import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, isObject, listField } from '@lockstep/contract/fields';
import type { CertificatePolicy } from '@lockstep/x509/extensions';

const field = 'policy_identifiers';
const list = listField({
  default: [],
  description: 'certificate policies: object identifiers, or a JSON array of objects with oid, cps and notice',
});

/** A list field that also accepts a string with a JSON array of policies, as Terraform sends it. */
export const policyIdentifiersField: FieldSpec<readonly string[]> = {
  ...list,
  parse: (name, raw) => {
    const policies = typeof raw === 'string' && raw.trimStart().startsWith('[') ? parseJson(raw) : undefined;
    return list.parse(name, Array.isArray(policies) ? policies.map((one) => formatPolicy(checkPolicy(one))) : raw);
  },
};

/** Parses one element of `policy_identifiers`. Throws `invalid-input` if its JSON is not a valid policy. */
export function parsePolicy(text: string): CertificatePolicy {
  return checkPolicy(text.startsWith('{') ? parseJson(text) : { oid: text });
}

function checkPolicy(value: unknown): CertificatePolicy {
  const { oid, cps = '', notice = '', ...unknown } = isObject(value) ? value : {};
  if (
    typeof oid !== 'string' ||
    typeof cps !== 'string' ||
    typeof notice !== 'string' ||
    Object.keys(unknown).length > 0
  )
    throw fieldError(field, 'must hold objects with only the strings oid, cps and notice');
  if (!/^[\x21-\x7e]*$/.test(cps)) throw fieldError(field, 'has a cps that is not an ASCII URI');
  return { oid, cps, notice };
}

const formatPolicy = (policy: CertificatePolicy): string =>
  JSON.stringify(Object.fromEntries(Object.entries(policy).filter(([, value]) => value !== '')));

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw fieldError(field, 'holds malformed JSON');
  }
}
